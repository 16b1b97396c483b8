import type { WriterNote } from './writer-note.js';
import { ValueError } from '../bytes/value-error.js';
import type { SchemaRecord } from '../schema-history/schema-history.js';
import { isPlainObject } from '../values/plain-data.js';
import { avroName } from '../shapes/avro-names.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { Shape } from '../shapes/shape.js';
import { readShape } from './parse-shape.js';

/** The schema of a table's rows or of an event type's data. */
export interface RowSchema {
  readonly name: string;
  /** Increased with each migration step. */
  readonly version: number;
  readonly row: Shape;
}

export interface TableSchema extends RowSchema {
  readonly primaryKey: readonly string[];
  /** True if callers pass the primary key as a single value, not as a tuple. */
  readonly bare: boolean;
}

/** The schema that a store's bytes were written with: plain data in the header of every file. */
export interface StoreSchema {
  readonly tables: readonly TableSchema[];
  /** The event types; undefined for a store without events, whose batches have no field for them. */
  readonly events: readonly RowSchema[] | undefined;
  /** The history of the schema as the writer knew it; undefined if it was not stored. `schemaText` leaves it out. */
  readonly record?: SchemaRecord | undefined;
  /** Undefined in snapshots, and in the batches of memoir 0.4 and earlier. `schemaText` leaves it out. */
  readonly writer?: WriterNote | undefined;
}

/** The Avro namespace of the types in a table's rows. */
export function tableNamespace(table: string): string {
  return `memoir.${avroName(table)}`;
}

/** The Avro namespace of the types in an event's data. */
export function eventNamespace(type: string): string {
  return `memoir.events.${avroName(type)}`;
}

/** The canonical JSON of a schema. Without events it is a list of tables, the format from before events existed. */
export function schemaText({ tables, events }: StoreSchema): string {
  const tableTexts = tables.map(({ name, primaryKey, bare, version, row }) =>
    rowText({ name, primaryKey, bare, version }, row),
  );
  const list = `[${tableTexts.join(',')}]`;
  if (events === undefined) return list;
  const eventTexts = events.map(({ name, version, row }) => rowText({ name, version }, row));
  return `{"tables":${list},"events":[${eventTexts.join(',')}]}`;
}

function rowText(head: object, row: Shape): string {
  return `${JSON.stringify(head).slice(0, -1)},"row":${shapeToJson(row)}}`;
}

/** Parses the result of `schemaText`. Throws a `ValueError` `Damaged` if it is malformed. */
export function readSchema(text: string): StoreSchema {
  const data = schemaJson(text);
  const { tables, events } = isPlainObject(data) ? data : { tables: data, events: undefined };
  if (!Array.isArray(tables)) throw new ValueError('Damaged', 'has no list of tables');
  if (Array.isArray(data)) return { tables: tables.map(readTable), events: undefined };
  if (!Array.isArray(events)) throw new ValueError('Damaged', 'has no list of events');
  return { tables: tables.map(readTable), events: events.map(readEvent) };
}

function readTable(table: unknown): TableSchema {
  if (!isPlainObject(table)) throw new ValueError('Damaged', 'has an invalid table');
  const { name, primaryKey, bare, version, row } = table;
  const isWhole =
    typeof name === 'string' &&
    Array.isArray(primaryKey) &&
    primaryKey.length > 0 &&
    primaryKey.every((field) => typeof field === 'string') &&
    typeof bare === 'boolean' &&
    typeof version === 'number';
  if (!isWhole) throw new ValueError('Damaged', 'has a table without name, key or version');
  return { name, primaryKey, bare, version, row: readShape(row) };
}

function readEvent(event: unknown): RowSchema {
  if (!isPlainObject(event)) throw new ValueError('Damaged', 'has an invalid event type');
  const { name, version, row } = event;
  if (typeof name !== 'string' || typeof version !== 'number')
    throw new ValueError('Damaged', 'has an event type without name or version');
  return { name, version, row: readShape(row) };
}

function schemaJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new ValueError('Damaged', 'has a schema that is not JSON');
  }
}
