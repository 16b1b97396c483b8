import { MemoirError, showOutline, type ErrorCode, type ErrorFields } from '../../platform/errors.js';
import { isValidDate } from '../values/plain-data.js';
import { shareDate } from '../values/read-only-dates.js';
import { isDate } from '../values/is-date.js';

/** A value that can be part of a primary key or an index key. */
export type KeyPart = string | number | bigint | boolean | Date | null;

/** A primary key or index key as a tuple of its parts. In this form, a key of a single field is `['t1']`. */
export type Key = readonly KeyPart[];

const enum Rank {
  Null,
  Boolean,
  Number,
  BigInt,
  Date,
  String,
}

/**
 * The total order of key parts: null < false < true < numbers < bigints < Dates < strings.
 * Numbers compare by value (−0 equals 0, ±Infinity at the ends), Dates by time, and strings by code point, which is the
 * byte order of their UTF-8. Requires parts that `isKeyPart` accepts.
 */
export function compareParts(a: KeyPart, b: KeyPart): number {
  if (typeof a === 'string' && typeof b === 'string') return compareStrings(a, b);
  if (typeof a === 'number' && typeof b === 'number') return a < b ? -1 : a > b ? 1 : 0;
  const rank = rankOf(a);
  const order = rank - rankOf(b);
  if (order !== 0) return order < 0 ? -1 : 1;
  if (rank === Rank.Null) return 0;
  const x = rank === Rank.Date ? (a as Date).getTime() : (a as bigint | boolean);
  const y = rank === Rank.Date ? (b as Date).getTime() : (b as bigint | boolean);
  return x < y ? -1 : x > y ? 1 : 0;
}

/**
 * Compares keys part by part. A key that is a prefix of another comes first.
 *
 * - Parts of different types sort as null, booleans, numbers, bigints, Dates, strings. So `1` and `1n` are two keys.
 * - Strings sort by code point, as in UTF-8: `'Z'` comes before `'a'`, and `'z'` before `'é'`.
 * - `NaN` and invalid Dates are refused with `KeyInvalid`. Objects and bytes cannot be parts.
 *
 * @param a a key, as a tuple of its parts
 * @param b another key
 * @returns −1, 0 or 1
 *
 * @example
 * ```ts
 * import { compareKeys } from 'memoir/core';
 *
 * console.log(compareKeys(['a', 2], ['a', 10]), compareKeys(['a'], ['a', 1]), compareKeys([null], [0])); // -1 -1 -1
 * ```
 */
export function compareKeys(a: Key, b: Key): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const order = compareParts(a[i]!, b[i]!);
    if (order !== 0) return order;
  }
  return Math.sign(a.length - b.length);
}

/** Compares by code point. UTF-16 order differs only between surrogates and the units from U+E000 on. */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return lift(x) < lift(y) ? -1 : 1;
  }
  return a.length < b.length ? -1 : 1;
}

/** Moves surrogates above the rest of the basic plane, as in code point order. */
function lift(unit: number): number {
  return unit < 0xd800 ? unit : unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

/** True if keys can contain the value. NaN, invalid Dates and lone surrogates are not allowed. */
export function isKeyPart(value: unknown): value is KeyPart {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed();
    case 'number':
      return !Number.isNaN(value);
    case 'bigint':
    case 'boolean':
      return true;
    case 'object':
      return value === null || isValidDate(value);
    default:
      return false;
  }
}

export interface IndexName {
  readonly table: string;
  readonly index: string;
}

export function indexError(
  code: ErrorCode,
  { table, index }: IndexName,
  message: string,
  fields: ErrorFields = {},
): MemoirError {
  // Reduce objects to an outline: the caller may have passed a whole row as the key, and error fields get logged.
  const key = fields.key?.map((part) => (typeof part === 'object' && !isKeyPart(part) ? showOutline(part) : part));
  return new MemoirError(code, `${table}.${index}: ${message}`, { table, index, ...fields, ...(key && { key }) });
}

/** Checks that the parts form a key. Copies mutable Dates, because the caller can change them. */
export function toKey(parts: readonly unknown[], index: IndexName): Key {
  if (!Array.isArray(parts))
    throw indexError('KeyInvalid', index, `a key must be a list of parts, got ${showOutline(parts)}`);
  let dates = false;
  for (let i = 0; i < parts.length; i++) {
    const part: unknown = parts[i];
    if (isKeyPart(part)) {
      dates ||= isDate(part);
      continue;
    }
    const allowed = 'a well-formed string, a number but not NaN, a bigint, a boolean, a valid Date or null';
    const message = `part ${i} of the key is ${showOutline(part)}: a key part is ${allowed}`;
    throw indexError('KeyInvalid', index, message, { key: parts, path: String(i) });
  }
  const key = parts as Key;
  return dates ? key.map((part) => (isDate(part) ? shareDate(part) : part)) : key;
}

function rankOf(part: KeyPart): Rank {
  switch (typeof part) {
    case 'string':
      return Rank.String;
    case 'number':
      return Rank.Number;
    case 'bigint':
      return Rank.BigInt;
    case 'boolean':
      return Rank.Boolean;
    default:
      return part === null ? Rank.Null : Rank.Date;
  }
}
