import * as t from 'io-ts';

import type { Table } from '../codecs/definitions/table-types.js';
import { withoutAddedKeys } from '../codecs/definitions/table.js';
import { COMMAND_IDS, OUTCOMES, SESSIONS } from '../codecs/schema/table-roles.js';
import { table } from '../core/table.js';
import type { View } from '../engine/views/view-types.js';
import type { User } from './sessions/caller.js';
import type { Refusal } from './sessions/outcomes.js';

/** The value of an accepted command, or the refusal of a rejected one. */
export interface StoredOutcome {
  readonly value?: unknown;
  readonly refusal?: Refusal | undefined;
}

/** Where the batch that has stored an outcome is. Outcomes of memoir 0.14, and of rules before version 3, lack it. */
export interface OutcomeBatch {
  readonly offset?: number | undefined;
  /** Only in a cluster or a state machine. It does not follow from the offset once the log has been restored. */
  readonly index?: number | undefined;
}

/** The state of one client's command queue. */
export interface SessionRow {
  readonly user: string;
  readonly client: string;
  /** The newest command that has an outcome. */
  readonly sequence: number;
  /** The outcomes up to this one are forgotten. */
  readonly confirmed: number;
  readonly expires: number;
}

/** An outcome that its client has not confirmed yet. A command that was accepted without a value needs no row. */
export interface OutcomeRow extends StoredOutcome, OutcomeBatch {
  readonly user: string;
  readonly client: string;
  readonly sequence: number;
}

/** The outcome of a command with an id. */
export interface CommandIdRow extends StoredOutcome, OutcomeBatch {
  readonly user: string;
  readonly id: string;
  /** The digest of the command's name and input. */
  readonly digest: number;
  readonly expires: number;
}

/**
 * The tables in which a store records which commands have run. `sessionTables` creates them; only memoir writes to
 * them.
 */
export type SessionTables = {
  readonly 'memoir.sessions': Table<SessionRow, readonly [user: string, client: string]>;
  readonly 'memoir.outcomes': Table<OutcomeRow, readonly [user: string, client: string, sequence: number]>;
  readonly 'memoir.commandIds': Table<CommandIdRow, readonly [user: string, id: string]>;
};

/**
 * Defines the tables that a store or a state machine needs to run commands with ids exactly once. Spread the
 * result into its `tables`. They are ordinary tables, so they are included in logs, snapshots and replicas.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { sessionTables } from 'memoir/commands';
 *
 * const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables: { ...tables, ...sessionTables() } });
 * console.log(store.now()['memoir.sessions'].size); // 0
 * ```
 */
export function sessionTables(): SessionTables {
  const optionalNumber = t.union([t.number, t.undefined]);
  const batch = { offset: optionalNumber, index: optionalNumber };
  const outcome = { value: t.unknown, refusal: t.union([t.UnknownRecord, t.undefined]), ...batch };
  const queue = { user: t.string, client: t.string, sequence: t.number };
  const sessions = table(t.strict({ ...queue, confirmed: t.number, expires: t.number }), {
    primaryKey: ['user', 'client'],
    expires: 'expires',
  });
  const outcomes = table(t.strict({ ...queue, ...outcome }), {
    primaryKey: ['user', 'client', 'sequence'],
    references: { session: { fields: ['user', 'client'], to: () => sessions, onDelete: 'cascade' } },
  });
  const ids = table(t.strict({ user: t.string, id: t.string, digest: t.number, expires: t.number, ...outcome }), {
    primaryKey: ['user', 'id'],
    expires: 'expires',
  });
  return {
    [SESSIONS]: sessions,
    [OUTCOMES]: withoutAddedKeys(outcomes),
    [COMMAND_IDS]: withoutAddedKeys(ids),
  } as unknown as SessionTables;
}

/** The newest command of a client that a state includes, whether accepted or rejected; 0 if it knows of none. */
export function appliedSequence(view: object, user: User, client: string): number {
  return (view as Partial<View<SessionTables>>)[SESSIONS]?.get([String(user.id), client])?.sequence ?? 0;
}

/** A user can make up any number of clients, so `recentClients` reads and returns no more than these. */
const SESSIONS_READ_MAX = 4096;
const RECENT_CLIENTS_MAX = 256;

/**
 * Returns the user's most recently active clients: those whose sessions have one of the two latest rounded expiry
 * times. If a client is omitted, other tabs may show the effect of its last command twice, until they learn of it.
 */
export function recentClients(view: object, user: User): readonly string[] {
  const range = { prefix: [String(user.id)] as [string], limit: SESSIONS_READ_MAX };
  const sessions = [...((view as Partial<View<SessionTables>>)[SESSIONS]?.scan(range) ?? [])];
  sessions.sort((a, b) => b.expires - a.expires);
  const [, since = 0] = new Set(sessions.map(({ expires }) => expires));
  const recent = sessions.filter(({ expires }) => expires >= since);
  return recent.slice(0, RECENT_CLIENTS_MAX).map(({ client }) => client);
}
