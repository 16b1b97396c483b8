// What features and tools do with a table depends on its role. They ask for that here, and never compare names: a
// program may give its own table the name of a system table that its store does not have.
//
// Roles are not stored. A system table is known by its name and its primary key, which every stored schema has, so it
// is also recognised by a release that does not define it.

import type { Row } from '../definitions/index-definition.js';

export const DELIVERIES_TABLE = 'memoir.deliveries';
export const EFFECTS_TABLE = 'memoir.effects';
export const EVENTS_TABLE = 'memoir.events';
export const STREAMS_TABLE = 'memoir.streams';
export const TIMERS_TABLE = 'memoir.timers';
export const SESSIONS = 'memoir.sessions';
export const OUTCOMES = 'memoir.outcomes';
export const COMMAND_IDS = 'memoir.commandIds';
export const SUBSCRIPTIONS_TABLE = 'memoir.subscriptions';

export const TIMER_KEY = 'timerKey';

export interface TableRole {
  readonly owner: 'program' | 'projection' | 'effects' | 'streamsAsState' | 'timers' | 'sessions' | 'subscriptions';
  /** How changes of two writers are merged: field by field, as whole rows, or not at all. */
  readonly merge: 'fields' | 'rows' | 'skip';
  readonly undo: 'revert' | 'skip';
  /** How a command replay treats the table: repeat and compare changes, copy them from the log, or derive them. */
  readonly replay: 'repeat' | 'copy' | 'derive';
  /** True if views and transactions do not enumerate it. */
  readonly isUnlisted?: true;
  /** The fields that have a meaning only in the log where the row was written. */
  readonly localFields?: readonly string[];
}

const PROGRAM_ROLE: TableRole = { owner: 'program', merge: 'fields', undo: 'revert', replay: 'repeat' };

// These tables are derived from the rows and events of the program.
const PROJECTION_ROLE: TableRole = { owner: 'projection', merge: 'skip', undo: 'skip', replay: 'derive' };
const STREAMS_ROLE: TableRole = { owner: 'streamsAsState', merge: 'skip', undo: 'skip', replay: 'derive' };

// These tables record what was sent, and what clients were told. That can be neither undone nor repeated.
const OUTBOX_ROLE: TableRole = { owner: 'effects', merge: 'skip', undo: 'skip', replay: 'copy' };
const SESSIONS_ROLE: TableRole = { owner: 'sessions', merge: 'skip', undo: 'skip', replay: 'copy' };
const SUBSCRIPTIONS_ROLE: TableRole = { owner: 'subscriptions', merge: 'skip', undo: 'skip', replay: 'copy' };

export const TIMERS_ROLE: Required<TableRole> = {
  owner: 'timers',
  merge: 'rows', // merging by field could combine one timer's time with another's event
  undo: 'revert',
  replay: 'repeat',
  isUnlisted: true,
  localFields: ['offset', 'serial'],
};

export interface KeyedTable {
  readonly name: string;
  readonly primaryKey: readonly string[];
}

/** Clients cannot sync a system table, release plans leave it out, and tools list it apart. */
export interface SystemTable extends KeyedTable {
  readonly role: TableRole;
  /**
   * Which program data the rows hold copies of. An erasure rewrites these copies as well as the log. Events are stored
   * in the fields `type`, `version` and `data`, and are also converted for other releases.
   */
  readonly copies?: 'events' | 'streamNames' | 'outcomes';
  /** For rows of pending work, which survive an erasure of their key: the field that keeps erased keys unique. */
  readonly keySuffix?: string;
}

/** All system tables. The order matters: an erasure changes them in this order, and its batch stores that order. */
export const SYSTEM_TABLES: readonly SystemTable[] = [
  { name: EFFECTS_TABLE, primaryKey: ['name'], role: OUTBOX_ROLE },
  { name: DELIVERIES_TABLE, primaryKey: ['key'], role: OUTBOX_ROLE, copies: 'events', keySuffix: 'offset' },
  { name: EVENTS_TABLE, primaryKey: ['stream', 'position'], role: STREAMS_ROLE, copies: 'events' },
  { name: STREAMS_TABLE, primaryKey: ['stream'], role: STREAMS_ROLE, copies: 'streamNames' },
  { name: TIMERS_TABLE, primaryKey: [TIMER_KEY], role: TIMERS_ROLE, copies: 'events', keySuffix: 'serial' },
  { name: SESSIONS, primaryKey: ['user', 'client'], role: SESSIONS_ROLE, copies: 'outcomes' },
  { name: OUTCOMES, primaryKey: ['user', 'client', 'sequence'], role: SESSIONS_ROLE, copies: 'outcomes' },
  { name: COMMAND_IDS, primaryKey: ['user', 'id'], role: SESSIONS_ROLE, copies: 'outcomes' },
  { name: SUBSCRIPTIONS_TABLE, primaryKey: ['subscription'], role: SUBSCRIPTIONS_ROLE },
];

/** Finds the system table with this name and primary key. Undefined for a program's or a projection's table. */
export function systemTable({ name, primaryKey }: KeyedTable): SystemTable | undefined {
  return SYSTEM_TABLES.find((one) => one.name === name && one.primaryKey.join() === primaryKey.join());
}

/** Like `systemTable`, for a stored row, whose schema is not at hand. */
export function systemTableOfRow(table: string, row: object): SystemTable | undefined {
  return SYSTEM_TABLES.find(({ name, primaryKey }) => name === table && primaryKey.every((field) => field in row));
}

interface RowChange {
  readonly table: string;
  readonly key: unknown;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/** Like `systemTable`, for a change, whose key shows which fields are the primary key. */
export function systemTableOfChange({ table, key, before, after }: RowChange): SystemTable | undefined {
  const found = SYSTEM_TABLES.find(({ name }) => name === table);
  return found?.primaryKey.every((field, i) => (after ?? before)?.[field] === [key].flat()[i]) ? found : undefined;
}

/** Sorts changes of system tables last, since people look for their program's rows first. */
export function systemChangesLast<C extends RowChange>(changes: readonly C[]): readonly C[] {
  return [...changes.filter((one) => !systemTableOfChange(one)), ...changes.filter(systemTableOfChange)];
}

interface OpenTable {
  readonly name: string;
  readonly definition: Pick<KeyedTable, 'primaryKey'>;
}

/** Like `systemTable`, for a table in memory. */
export function systemTableOf(table: OpenTable | undefined): SystemTable | undefined {
  return table && systemTable({ name: table.name, primaryKey: table.definition.primaryKey });
}

export interface RoleSource {
  readonly engine: { readonly tables: ReadonlyMap<string, OpenTable> };
  readonly settings: { readonly derivedTables: ReadonlySet<string> };
}

export function roleOf({ engine, settings }: RoleSource, name: string): TableRole {
  const role = systemTableOf(engine.tables.get(name))?.role;
  if (settings.derivedTables.has(name)) return role ?? PROJECTION_ROLE;
  // Only these system tables are passed in with the program's tables. Any other match is a table of the program.
  return role === SESSIONS_ROLE || role === SUBSCRIPTIONS_ROLE ? role : PROGRAM_ROLE;
}
