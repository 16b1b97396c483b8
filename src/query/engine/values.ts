import { generateShared } from '../../platform/runtime/generated-code.js';
import { compareParts, compareStrings, isKeyPart, type KeyPart } from '../../codecs/keys/key.js';
import { plainToJson } from '../../codecs/values/plain-json.js';
import type { OrderTerm, Path } from '../checked-query.js';
import { isDate } from '../../codecs/values/is-date.js';

type Fields = Readonly<Record<string, unknown>>;

export type Comparator<R = unknown> = (a: R, b: R) => number;

/** The types of values, in ascending order. */
const TYPES = ['missing', 'null', 'boolean', 'number', 'bigint', 'date', 'string', 'bytes', 'object'];

/** The type of a value, by the names that shapes use. */
export function typeOf(value: unknown): string {
  if (value === undefined) return 'missing';
  if (typeof value !== 'object') return typeof value;
  if (value === null) return 'null';
  if (isDate(value)) return 'date';
  return value instanceof Uint8Array ? 'bytes' : 'object';
}

/**
 * The order of keys, extended to all values: a missing value comes first, NaN after Infinity, and bytes after strings.
 */
export function compareValues(a: unknown, b: unknown): number {
  if (a === b) return 0;
  if (typeof a === 'number' && typeof b === 'number') return compareNumbers(a, b);
  if (typeof a === 'string' && typeof b === 'string') return compareStrings(a, b);
  const type = typeOf(a);
  if (type !== typeOf(b)) return TYPES.indexOf(type) - TYPES.indexOf(typeOf(b));
  if (type === 'bytes') return compareBytes(a as Uint8Array, b as Uint8Array);
  if (type === 'object') return compareStrings(plainToJson(a), plainToJson(b));
  return compareParts(a as KeyPart, b as KeyPart);
}

function compareNumbers(a: number, b: number): number {
  if (a < b) return -1;
  if (a > b) return 1;
  if (Number.isNaN(a)) return Number.isNaN(b) ? 0 : 1;
  return Number.isNaN(b) ? -1 : 0;
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}

/**
 * A key for a Map or a Set that is the same for equal values. The key of an object begins with a lone surrogate, which
 * no stored string has, so it cannot be mistaken for a string.
 */
export function idOf(value: unknown): unknown {
  return typeof value === 'object' && value !== null ? `\ud800${plainToJson(value)}` : value;
}

/** A key for a Map or a Set that is the same for equal tuples of one length. */
export function idOfAll(values: readonly unknown[]): unknown {
  return values.length === 1 ? idOf(values[0]) : plainToJson(values.map(withoutNegativeZero));
}

/** Estimates the memory of an id, in bytes. String ids are counted in full, because most are copies. */
export function idBytes(id: unknown): number {
  return typeof id === 'string' ? 32 + 2 * id.length : 0;
}

/** Replaces −0 by 0, which it equals, and returns other values as they are. */
export function withoutNegativeZero(value: unknown): unknown {
  return value === 0 ? 0 : value;
}

/** Compiles a path. Inherited properties, and those of arrays, Dates and bytes, are missing. */
export function compilePath(path: Path): (row: unknown) => unknown {
  const [first = ''] = path;
  const mayBeBuiltIn = first in Object.prototype || first === 'length';
  if (path.length !== 1 || mayBeBuiltIn) return (row) => path.reduce(ownField, row);
  // With a separate function for each name, V8 optimises each property access, which halves the time of a scan.
  const generated = generateShared<(row: unknown) => unknown>(`(row) => row?.[${JSON.stringify(first)}]`, {});
  return generated ?? ((row) => (row as Fields | null | undefined)?.[first]);
}

function ownField(value: unknown, name: string): unknown {
  const hasField = typeOf(value) === 'object' && !Array.isArray(value) && Object.hasOwn(value as object, name);
  return hasField ? (value as Fields)[name] : undefined;
}

/** Compiles the fields that a row is joined by. The key is undefined if it can match no row. */
export function compileKey(fields: readonly string[]): (row: unknown) => KeyPart[] | undefined {
  const readers = fields.map((field) => compilePath([field]));
  return (row) => {
    const key = readers.map((read) => read(row));
    return key.every(isJoinable) ? key : undefined;
  };
}

export function isJoinable(value: unknown): value is KeyPart {
  return value !== null && isKeyPart(value);
}

/** Compiles an order to a comparator of rows. */
export function compileOrder(order: readonly OrderTerm[]): Comparator {
  const readers = order.map(({ path }) => compilePath(path));
  return (a, b) => {
    for (let i = 0; i < readers.length; i++) {
      const result = compareValues(readers[i]!(a), readers[i]!(b));
      if (result !== 0) return order[i]!.descending ? -result : result;
    }
    return 0;
  };
}

/** Compiles an order to a test of whether a row comes after the given values of its terms. */
export function compileAfter(order: readonly OrderTerm[]): (row: unknown, after: readonly unknown[]) => boolean {
  const readers = order.map(({ path }) => compilePath(path));
  return (row, after) => {
    for (let i = 0; i < readers.length; i++) {
      const result = compareValues(readers[i]!(row), after[i]);
      if (result !== 0) return order[i]!.descending ? result < 0 : result > 0;
    }
    return false;
  };
}
