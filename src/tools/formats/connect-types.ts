// Kafka Connect's JsonConverter (connect/json in Kafka's source) does not check a value against its schema: it reads a
// string in a numeric field as 0, and truncates an integer to 64 bits. So each type here checks its values.

import { plainToJson, tableNamespace, type FlatKind } from '../../core/facade.js';
import { toJson } from './untagged-json.js';

export interface ConnectType {
  readonly schema: { readonly type: string; readonly name?: string };
  readonly accepts: (value: unknown) => boolean;
  /** Returns the JSON of an accepted value. It is text, because `JSON.stringify` cannot write a bigint as a number. */
  readonly write: (value: unknown) => string;
}

export type ConnectTypes = Readonly<Record<FlatKind, ConnectType>>;

/** Adapts names and values to the system that reads the records. */
export interface ConnectDialect {
  readonly namespace: (table: string) => string;
  readonly columnName: (field: string) => string;
  readonly valueTypes: ConnectTypes;
  /** The types of the fields of a primary key that has this many. */
  readonly keyTypes: (fieldCount: number) => ConnectTypes;
  readonly allowsNullInKey: boolean;
}

export const writeJson = (value: unknown): string => JSON.stringify(toJson(value));

/** The tags keep keys such as `1n` and `'1'` apart. -0 is the same key as 0. */
export const writeTaggedJson = (key: unknown): string => plainToJson(key === 0 ? 0 : key);

/** JSON has no infinities, but parsers round these numbers to them. NaN becomes null. */
function writeDouble(value: unknown): string {
  if (value === Infinity) return '1e999';
  if (value === -Infinity) return '-1e999';
  return JSON.stringify(value);
}

function isInt64(value: unknown): boolean {
  if (typeof value !== 'bigint' && !Number.isInteger(value)) return false;
  const integer = BigInt(value as bigint | number);
  return BigInt.asIntN(64, integer) === integer;
}

const INT64: ConnectType = {
  schema: { type: 'int64' },
  accepts: isInt64,
  write: (value) => String(BigInt(value as bigint | number)),
};

export const VALUE_TYPES: ConnectTypes = {
  boolean: { schema: { type: 'boolean' }, accepts: (value) => typeof value === 'boolean', write: writeJson },
  string: { schema: { type: 'string' }, accepts: (value) => typeof value === 'string', write: writeJson },
  bytes: { schema: { type: 'bytes' }, accepts: (value) => value instanceof Uint8Array, write: writeJson },
  number: { schema: { type: 'double' }, accepts: (value) => typeof value === 'number', write: writeDouble },
  int: INT64,
  bigint: INT64,
  date: {
    schema: { type: 'string', name: 'io.debezium.time.ZonedTimestamp' },
    accepts: (value) => value instanceof Date,
    write: writeJson,
  },
  json: {
    schema: { type: 'string', name: 'io.debezium.data.Json' },
    accepts: () => true,
    write: (value) => JSON.stringify(writeJson(value)),
  },
};

/** A JSON column cannot be a primary key in SQL. */
export const KEY_TYPES: ConnectTypes = {
  ...VALUE_TYPES,
  json: {
    schema: { type: 'string' },
    accepts: () => true,
    write: (value) => JSON.stringify(writeTaggedJson(value)),
  },
};

export const UNESCAPED: ConnectDialect = {
  namespace: tableNamespace,
  columnName: (field) => field,
  valueTypes: VALUE_TYPES,
  keyTypes: () => KEY_TYPES,
  allowsNullInKey: true,
};
