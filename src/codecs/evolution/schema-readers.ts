import type { ByteReader } from '../bytes/byte-reader.js';
import type { Row } from '../definitions/index-definition.js';
import type { ByteCodec, RowReader } from '../schema/byte-codec.js';
import { eventNamespace, type RowSchema, type StoreSchema, type TableSchema } from '../schema/store-schema.js';
import type { CurrentSchema, CurrentTableSchema } from './current-schema.js';
import { eventRowConverter, hasSameEvents } from './event-rows.js';
import type { ConvertedRow } from './from-ids.js';
import { checkReadable, isOutdated, mayBeEmpty, unreadableTables } from './incompatibilities.js';
import type { EventOrigin } from './migration-steps.js';
import { isUnchanged } from './is-unchanged.js';
import { rowConverter } from './row-converter.js';
import { SchemaMapping } from './schema-mapping.js';
import { storedRowCoder } from './unknown-fields.js';
import { unknownTable, type UnknownTable } from './unknown-table.js';
import { isOmitted, unknownValuesOf, withUnknownValues } from './unknown-values.js';
import { isTimersTable, withoutTimers } from '../schema/timers-schema.js';
import { rowCoder } from '../schema/row-coder.js';
import { systemTable } from '../schema/table-roles.js';

/** Reads a stored table's rows and converts them to the current schema. */
export interface TableReader {
  /** The current name of the table; undefined if the definitions lack it, or if it is not loaded. */
  readonly table: string | undefined;
  /** Set for a table that the definitions lack, unless it is dropped. */
  readonly unknown?: UnknownTable | undefined;
  readonly read: RowReader;
  /** Returns the primary key of a row in the form that callers use. */
  readonly keyOf: (row: Row) => unknown;
  /** True if keys may have changed or collide: migration steps convert the rows, or two stored tables become one. */
  readonly isMigrated: boolean;
}

/** Reads the data of a stored event type and converts them to the current schema. */
export interface EventDataReader {
  /** The current name of the type; undefined if the definitions lack it. */
  readonly type: string | undefined;
  /** The id of a type that the definitions lack, unless it is dropped. */
  readonly unknownId?: string | undefined;
  /** True if the data are converted. Only then does `read` use the origin. */
  readonly isConverted?: boolean;
  readonly read: (from: ByteReader, origin: EventOrigin) => unknown;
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
  current: CurrentSchema,
  what: string,
): SchemaReaders {
  const mapping = SchemaMapping.of(written, current);
  const empty = new Set(unreadableTables(mapping).filter((table) => mayBeEmpty(mapping, table)));
  checkReadable(mapping, what, (table) => empty.has(table));
  const refusing = (table: TableSchema): TableReader =>
    readingOf(mapping.tableOf(table.name)!.name, table, () => checkReadable(mapping, what));
  return {
    tables: written.tables.map((table) => (empty.has(table) ? refusing(table) : tableReader(codec, mapping, table))),
    events: written.events?.map((event) => eventReader(codec, mapping, event)),
  };
}

/** Creates readers that return rows as they were written. */
export function unconvertedReaders(codec: ByteCodec, { tables, events }: StoreSchema): SchemaReaders {
  return {
    tables: tables.map((table) => readingOf(table.name, table, storedRowCoder(codec, table).read)),
    events: events?.map(({ name, row }) => ({ type: name, read: rowCoder(codec, row, eventNamespace(name)).read })),
  };
}

/** True if stored data need no conversion. @throws as `SchemaMapping.of` */
export function isCurrentSchema(written: StoreSchema, current: CurrentSchema): boolean {
  const mapping = SchemaMapping.of(written, current);
  const tables = written.tables.some(isTimersTable) ? current.tables : withoutTimers(current.tables);
  const isSame = (stored: TableSchema, i: number): boolean => {
    const now = tables[i]!;
    const keyOf = ({ name, primaryKey, bare }: TableSchema): string => JSON.stringify([name, primaryKey, bare]);
    return keyOf(stored) === keyOf(now) && isUnchanged(mapping.asWritten(stored), mapping.asDefined(now));
  };
  return (
    written.tables.length === tables.length &&
    written.tables.every(isSame) &&
    (written.events === undefined) === (current.events === undefined) &&
    hasSameEvents(mapping)
  );
}

function tableReader(codec: ByteCodec, mapping: SchemaMapping, stored: TableSchema): TableReader {
  const { read } = storedRowCoder(codec, stored);
  const now = mapping.tableOf(stored.name);
  if (mapping.current.loadedTables?.has(now?.name ?? '') === false) return readingOf(undefined, stored, read);
  if (now === undefined || isOutdated(mapping, stored, now)) {
    const isKept = now === undefined && !mapping.isDropped('tables', stored.name);
    return { ...readingOf(undefined, stored, read), unknown: isKept ? unknownTable(mapping, stored) : undefined };
  }
  const isMerged = mapping.written.tables.some((other) => other !== stored && mapping.tableOf(other.name) === now);
  const convert = tableConverter(mapping, stored, now);
  const converting: RowReader = convert === undefined ? read : (from) => convert(read(from) as Row);
  return readingOf(now.name, now, converting, isMerged || now.version !== stored.version);
}

/** Returns a function that converts stored rows to the current definition, or undefined if they need no conversion. */
export function tableConverter(
  mapping: SchemaMapping,
  stored: TableSchema,
  now: CurrentTableSchema,
): ((row: Row) => Row) | undefined {
  const writer = mapping.asWritten(stored);
  const hasEvents = systemTable(now)?.copies === 'events';
  if (isUnchanged(writer, mapping.asDefined(now)) && (!hasEvents || hasSameEvents(mapping))) return undefined;
  const convert = rowConverter(mapping, writer, now);
  const convertEvent = hasEvents ? eventRowConverter(mapping, now.name) : undefined;
  const { unknownFields, releases } = mapping.current;
  const keep = ({ row, unknown: all }: ConvertedRow): Row => {
    // Without a history, keep only top-level unknown values, so that the state matches nodes on older memoir versions.
    const unknown =
      releases === undefined ? all.filter(({ path, value }) => path.length === 0 && !isOmitted(value)) : all;
    // Projection tables keep no unknown values, because they can be rebuilt from their sources.
    if (unknown.length === 0 || unknownFields === undefined || now.isDerived === true) return row;
    unknownFields.add(now.name);
    return withUnknownValues(row, unknown);
  };
  if (convertEvent === undefined) return (row) => keep(convert(row, unknownValuesOf(row)));
  return (row) => {
    const values = unknownValuesOf(row);
    const outside = values.filter(({ path }) => path.length === 0);
    const inData = values.filter(({ path }) => path.length > 0);
    return keep(convertEvent({ row: convert(row, outside).row, unknown: inData }));
  };
}

function eventReader(codec: ByteCodec, mapping: SchemaMapping, stored: RowSchema): EventDataReader {
  const { read } = rowCoder(codec, stored.row, eventNamespace(stored.name));
  const now = mapping.eventOf(stored.name);
  if (now === undefined) {
    const isDropped = mapping.isDropped('events', stored.name);
    return { type: undefined, read, unknownId: isDropped ? undefined : mapping.storedId('events', stored.name) };
  }
  const writer = mapping.asWritten(stored);
  if (isUnchanged(writer, mapping.asDefined(now))) return { type: now.name, read };
  const convert = rowConverter(mapping, writer, now);
  return { type: now.name, isConverted: true, read: (from, origin) => convert(read(from) as Row, [], origin).row };
}

function readingOf(
  table: string | undefined,
  { primaryKey, bare }: TableSchema,
  read: RowReader,
  isMigrated = false,
): TableReader {
  const [first] = primaryKey as [string];
  const keyOf = bare ? (row: Row) => part(row[first]) : (row: Row) => primaryKey.map((field) => part(row[field]));
  return { table, read, keyOf, isMigrated };
}

/** Copies Dates, so that a reader cannot change the row through its key. */
function part(value: unknown): unknown {
  return value instanceof Date ? new Date(value) : value;
}
