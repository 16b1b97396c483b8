// Every stored value must be encoded in a form that the database accepts, or the mirror would be stuck for good.

import type { ColumnKind } from '../layout/columns.js';
import type { Database } from './database.js';

/** The limits of PostgreSQL (manual, "Numeric Types" and "Date/Time Types"). The year -4712 is 4713 BC. */
const NUMERIC_DIGITS_MAX = 131_072;
const YEAR_MIN = -4712;

export const POSTGRES_TYPES: Database['types'] = {
  boolean: { sql: 'boolean', encode: String },
  int: { sql: 'bigint', encode: (value: number) => int64(value)?.toString() ?? null },
  number: { sql: 'double precision', encode: String },
  bigint: { sql: 'numeric', encode: numeric },
  date: { sql: 'timestamp with time zone', encode: timestamp },
  string: { sql: 'text', encode: withoutNul },
  bytes: { sql: 'bytea', encode: (value) => value },
  json: { sql: 'jsonb', encode: jsonText },
};

export const SQLITE_TYPES: Database['types'] = {
  boolean: { sql: 'boolean', encode: Number },
  int: { sql: 'integer', encode: (value) => value },
  number: { sql: 'real', encode: (value) => value },
  // No declared type: a numeric one would round large values (https://sqlite.org/datatype3.html#type_affinity).
  bigint: { sql: '', encode: (value: bigint) => int64(value) ?? String(value) },
  date: { sql: 'text', encode: sortableDate },
  string: { sql: 'text', encode: withoutNul },
  // Give an empty array a backing buffer, or node:sqlite binds it as null.
  bytes: { sql: 'blob', encode: (value: Uint8Array) => (value.length > 0 ? value : new Uint8Array(1).subarray(1)) },
  json: { sql: 'text', encode: jsonText },
};

/** The column types for a mirror whose state lacks `sortsDates`. */
export const SQLITE_TYPES_UNSORTED: Database['types'] = {
  ...SQLITE_TYPES,
  date: { sql: 'text', encode: (value: Date) => value.toJSON() },
};

/** Converts a cell of either database back to a value. Within JSON, Dates, bigints and bytes stay strings. */
export const DECODERS: Readonly<Record<ColumnKind, (cell: never) => unknown>> = {
  boolean: (cell) => ['t', '1'].includes(String(cell)),
  int: Number,
  number: Number,
  bigint: BigInt,
  date: (text: string) => new Date(text),
  string: String,
  bytes: (cell: string | Uint8Array) =>
    typeof cell === 'string' ? Uint8Array.fromHex(cell.slice(2)) : new Uint8Array(cell),
  json: JSON.parse,
};

function int64(value: number | bigint): bigint | undefined {
  const whole = BigInt(value);
  return BigInt.asIntN(64, whole) === whole ? whole : undefined;
}

function numeric(value: bigint): string | null {
  const text = String(value);
  return text.replace('-', '').length > NUMERIC_DIGITS_MAX ? null : text;
}

/** Formats a Date for PostgreSQL, which has no year 0, and does not parse the signed years of ISO 8601. */
function timestamp(date: Date): string | null {
  const year = date.getUTCFullYear();
  if (Number.isNaN(year)) return null;
  if (year < YEAR_MIN) return '-infinity';
  const afterYear = date.toISOString().replace(/^[+-]?\d+/, '');
  const digits = String(year > 0 ? year : 1 - year).padStart(4, '0');
  return `${digits}${afterYear}${year > 0 ? '' : ' BC'}`;
}

/** ISO 8601 gives a sign to the years outside 0 to 9999, which then sort wrongly. They get a sort key in front. */
function sortableDate(date: Date): string | null {
  const year = date.getUTCFullYear();
  if (year > 9999) return `~ ${date.toJSON()}`;
  if (year < 0) return `-${1_000_000 + year} ${date.toJSON()}`;
  return date.toJSON();
}

/** Replaces NUL with U+FFFD. PostgreSQL refuses NUL in `text` and `jsonb`, and SQLite's functions stop at it. */
function withoutNul(text: string): string {
  return text.toWellFormed().replaceAll('\0', '\uFFFD');
}

/** Encodes canonical JSON, with sorted keys. Values that JSON cannot represent become strings. */
function jsonText(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(withoutNul(value));
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return `"${value}"`;
  if (typeof value !== 'object' || value === null || value instanceof Date) return JSON.stringify(value ?? null);
  if (value instanceof Uint8Array) return `"${value.toHex()}"`;
  if (Array.isArray(value)) return `[${value.map(jsonText).join()}]`;
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `{${entries.map(([name, item]) => `${jsonText(name)}:${jsonText(item)}`).join()}}`;
}
