// How SQL compares values. `compare` returns 0 for two values exactly if they have the same `keyOf`, so sorting, hash
// joins, groups and `distinct` agree on what is equal. Both take null as equal to null, unlike the operator `=`.
import { compareValues, idOfAll } from 'memoir/internal';

import { refusal, type Place } from '../refusal.js';
import type { Value } from '../statement.js';

export type Numeric = number | bigint;

/** Converts a stored value to an SQL value. */
export function fromStored(stored: unknown): Value {
  return stored === undefined || Number.isNaN(stored) ? null : stored;
}

/** A key for a Map or a Set. */
export function keyOf(values: readonly Value[]): unknown {
  return idOfAll(values.map(canonical));
}

/** One form for values that SQL takes as equal, such as true, 1 and 1n. */
function canonical(value: Value): Value {
  if (typeof value === 'boolean') return Number(value);
  if (typeof value !== 'bigint') return value;
  const number = Number(value);
  const isExact = Number.isFinite(number) && BigInt(number) === value;
  return isExact ? number : value;
}

/** Adds a key to a set, and returns true if it is new. It hashes the key once; `has` and `add` would do that twice. */
export function addIfNew(keys: Set<unknown>, key: unknown): boolean {
  const sizeBefore = keys.size;
  keys.add(key);
  return keys.size > sizeBefore;
}

export function isNumeric(value: Value): value is Numeric | boolean {
  return typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean';
}

/** The order of `memoir/query`, except that booleans, numbers and bigints compare with each other. */
export function compare(a: Value, b: Value): number {
  if (!isNumeric(a) || !isNumeric(b)) return compareValues(a, b);
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** @throws `Failure` for a value that is not numeric; only an expression of the type `any` has such values */
export function toNumeric(value: NonNullable<Value>, place: Place): Numeric {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  if (typeof value === 'boolean') return Number(value);
  throw refusal(place, `expected a number or a boolean, but a row has ${describeType(value)}`);
}

export function describeType(value: string | object): string {
  if (typeof value === 'string') return 'text';
  if (value instanceof Date) return 'a time';
  if (value instanceof Uint8Array) return 'bytes';
  return Array.isArray(value) ? 'a list' : 'an object';
}
