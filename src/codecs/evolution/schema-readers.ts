import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { ByteCodec, RowReader } from '../schema/byte-codec.js';
import { findSuccessor, type CurrentRowSchema, type CurrentSchema, type CurrentTableSchema } from './current-schema.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import { json } from '../json/json-codec.js';
import { eventRowReader, EVENTS_TABLE } from './event-rows.js';
import { shapeIncompatibilities } from './schema-resolution.js';
import {
  eventNamespace,
  tableNamespace,
  type RowSchema,
  type StoreSchema,
  type TableSchema,
} from '../schema/store-schema.js';
import { keepUnknownFields } from '../values/unknown-fields.js';
import { keepingReader, migrationReader, storedRowCoder } from './unknown-fields.js';
import { TraversalLimits } from '../values/traversal-limits.js';

/** Reads a stored table's rows and converts them to the current schema. */
export interface TableReader {
  /** The current name of the table; undefined if the definitions lack it. */
  readonly table: string | undefined;
  /** The stored schema of a table that the definitions lack, unless it is to be dropped. */
  readonly unknown?: TableSchema | undefined;
  readonly read: RowReader;
  /** Returns the primary key of a row in the form that callers use. */
  readonly keyOf: (row: Row) => unknown;
  /** True if migration steps convert the rows, whose keys may thus have changed. */
  readonly isMigrated: boolean;
}

/** Reads the data of a stored event type and converts them to the current schema. */
export interface EventDataReader {
  /** The current name of the type; undefined if it no longer exists. */
  readonly type: string | undefined;
  readonly read: RowReader;
}

/** The readers of a stored schema's tables and event types, in the order of that schema. */
export interface SchemaReaders {
  readonly tables: readonly TableReader[];
  /** Undefined if the batches have no field for events. */
  readonly events: readonly EventDataReader[] | undefined;
}

/**
 * Creates readers that convert rows from the stored schema to the current one.
 *
 * @throws `SchemaIncompatible` with all reasons; `what` names the stored data
 */
export function migratingReaders(
  codec: ByteCodec,
  written: StoreSchema,
  today: CurrentSchema,
  what: string,
): SchemaReaders {
  const reasons = schemaIncompatibilities(written, today);
  if (reasons.length > 0) {
    throw new MemoirError(
      'SchemaIncompatible',
      `${what} cannot be read under these definitions: ${reasons.join('; ')}. Change them, or use \`migrate\``,
      { reasons },
    );
  }
  return {
    tables: written.tables.map((table) => {
      const found = findSuccessor(table, today.tables, written.tables);
      const now = found !== undefined && isOutdated(table, found) ? undefined : found;
      if (now === undefined) {
        const { read } = codec.coder(table.row, tableNamespace(table.name));
        const unknown = found !== undefined || today.drop?.has(table.name) === true ? undefined : table;
        return { ...readingOf(undefined, table, read), unknown };
      }
      const isMigrated = now.version !== table.version;
      const read = isMigrated
        ? raised(migrationReader(codec, table, now, today), table.version, now)
        : keepingReader(codec, table, now, today);
      return readingOf(now.name, now, now.name === EVENTS_TABLE ? withEvents(read, written, today) : read, isMigrated);
    }),
    events: written.events?.map((event, _, all) => {
      const now = findSuccessor(event, today.events ?? [], all);
      return { type: now?.name, read: readerOf(codec, event, now, eventNamespace(event.name)) };
    }),
  };
}

function withEvents(read: RowReader, written: StoreSchema, today: CurrentSchema): RowReader {
  return eventRowReader(read, written.events ?? [], today.events ?? [], (event, now) =>
    readerOf(json, event, now, eventNamespace(event.name)),
  );
}

/** True if a table of a projection was written with rows that its definition cannot read. */
function isOutdated(written: TableSchema, now: CurrentTableSchema): boolean {
  return now.isDerived === true && tableFaults(written, now).length > 0;
}

/** True if data of the stored schema contain a table that is defined now. */
export function canReadTable(written: StoreSchema, today: CurrentSchema, name: string): boolean {
  return written.tables.some((table) => {
    const now = findSuccessor(table, today.tables, written.tables);
    return now?.name === name && !isOutdated(table, now);
  });
}

function readerOf(
  codec: ByteCodec,
  written: RowSchema,
  now: CurrentRowSchema | undefined,
  namespace: string,
): RowReader {
  if (now === undefined) return codec.coder(written.row, namespace).read;
  if (written.version === now.version) return codec.resolver(written.row, now.row, namespace);
  return raised(codec.coder(written.row, namespace).read, written.version, now);
}

/** Creates readers that return rows as they were written. */
export function unconvertedReaders(codec: ByteCodec, { tables, events }: StoreSchema): SchemaReaders {
  return {
    tables: tables.map((table) => readingOf(table.name, table, storedRowCoder(codec, table).read)),
    events: events?.map(({ name, row }) => ({ type: name, read: codec.coder(row, eventNamespace(name)).read })),
  };
}

/** All reasons why data of the stored schema cannot be read under the current one; empty if they can. */
export function schemaIncompatibilities(written: StoreSchema, today: CurrentSchema): readonly string[] {
  const inTables = written.tables.flatMap((table) => {
    const now = findSuccessor(table, today.tables, written.tables);
    return now === undefined || now.isDerived === true
      ? []
      : tableFaults(table, now).map((fault) => `${table.name}: ${fault}`);
  });
  const inEvents = (written.events ?? []).flatMap((event, _, all) => {
    const now = findSuccessor(event, today.events ?? [], all);
    return now === undefined ? [] : rowFaults(event, now, 'data').map((fault) => `event ${event.name}: ${fault}`);
  });
  return [
    ...inTables,
    ...inEvents,
    ...sharedFaults(written.tables, today.tables, ''),
    ...sharedFaults(written.events ?? [], today.events ?? [], 'event '),
  ];
}

/** Reports current tables and event types that are the successor of several stored ones, whose rows would be mixed. */
function sharedFaults(
  written: readonly RowSchema[],
  today: readonly CurrentRowSchema[],
  kind: string,
): readonly string[] {
  return today.flatMap((now) => {
    const names = written.filter((one) => findSuccessor(one, today, written) === now).map(({ name }) => name);
    return names.length < 2
      ? []
      : [`${kind}${now.name}: replaces ${names.join(' and ')}, but can only replace one of them`];
  });
}

function rowFaults(written: RowSchema, now: CurrentRowSchema, what?: string): readonly string[] {
  if (written.version > now.version)
    return [`was written by version ${written.version} of the definition, which is newer than version ${now.version}`];
  // The result of migration steps is checked row by row.
  return written.version < now.version ? [] : shapeIncompatibilities(written.row, now.row, what);
}

function tableFaults(written: TableSchema, now: CurrentTableSchema): readonly string[] {
  if (written.version !== now.version) return rowFaults(written, now);
  const fields = now.row.kind === 'record' ? now.row.fields : [];
  const formerly = (name: string): string | undefined =>
    fields.find((field) => field.name === name)?.aliases?.find((alias) => written.primaryKey.includes(alias));
  const isSame =
    written.primaryKey.length === now.primaryKey.length &&
    now.primaryKey.every((name, i) => [name, formerly(name)].includes(written.primaryKey[i]));
  const key = isSame
    ? []
    : [`the primary key changed from (${written.primaryKey.join(', ')}) to (${now.primaryKey.join(', ')})`];
  return [...key, ...rowFaults(written, now)];
}

/** Runs the migration steps on each row. */
function raised(read: RowReader, version: number, { name, upcasts, normalize }: CurrentRowSchema): RowReader {
  const steps = upcasts.slice(version - 1);
  return (from) => {
    const stored = read(from) as Row;
    let row: unknown = stored;
    for (const [i, step] of steps.entries()) row = stepped(row as Row, step, `${name} to version ${version + i + 1}`);
    try {
      const migrated = normalize(row, new TraversalLimits('SchemaIncompatible')) as Row;
      keepUnknownFields(stored, migrated);
      return migrated;
    } catch (error) {
      throw incompatible(`\`migrate\` returned an invalid row of ${name}, ${show(row)}`, error);
    }
  };
}

function stepped(row: Row, step: (row: Row) => unknown, what: string): unknown {
  try {
    return step(row);
  } catch (error) {
    throw incompatible(`the migration step of ${what} threw for ${show(row)}`, error);
  }
}

function incompatible(what: string, cause: unknown): MemoirError {
  const says = cause instanceof ValueError ? `${cause.path.join('.')} ${cause.message}` : messageOf(cause);
  const reason = `${what}: ${says}`;
  return new MemoirError('SchemaIncompatible', reason, { reasons: [reason], cause });
}

function readingOf(
  table: string | undefined,
  { primaryKey, bare }: TableSchema,
  read: RowReader,
  isRaised = false,
): TableReader {
  const [first] = primaryKey as [string];
  const keyOf = bare ? (row: Row) => part(row[first]) : (row: Row) => primaryKey.map((field) => part(row[field]));
  return { table, read, keyOf, isMigrated: isRaised };
}

/** Copies Dates, so that a reader cannot change the row through its key. */
function part(value: unknown): unknown {
  return value instanceof Date ? new Date(value) : value;
}
