import { compareValues, idOfAll } from 'memoir/internal';

import { refusal, type Place } from '../refusal.js';
import type { ArithmeticOperator, Value } from '../statement.js';

export type Numeric = number | bigint;

/** What a row holds, as a value of SQL. */
export function valueOf(stored: unknown): Value {
  return stored === undefined || Number.isNaN(stored) ? null : stored;
}

/** One form for values that SQL takes as equal, such as true, 1 and 1n. */
function canonical(value: Value): Value {
  if (typeof value === 'boolean') return Number(value);
  if (typeof value !== 'bigint') return value;
  const number = Number(value);
  return Number.isFinite(number) && BigInt(number) === value ? number : value;
}

/** A key for a Map or a Set. */
export function keyOf(values: readonly Value[]): unknown {
  return idOfAll(values.map(canonical));
}

export function isNumeric(value: Value): value is Numeric | boolean {
  return typeof value === 'number' || typeof value === 'bigint' || typeof value === 'boolean';
}

/** The order of `memoir/query`, except that booleans, numbers and bigints compare with each other. */
export function compare(a: Value, b: Value): number {
  return isNumeric(a) && isNumeric(b) ? (a < b ? -1 : a > b ? 1 : 0) : compareValues(a, b);
}

/** @throws `Failure` for a value that is no number; only a column without a known type has such values */
export function numberOf(value: NonNullable<Value>, place: Place): Numeric {
  if (isNumeric(value)) return typeof value === 'boolean' ? Number(value) : value;
  throw refusal(place, `expected a number or a boolean, but a row has ${describe(value)}`);
}

export function describe(value: NonNullable<Value>): string {
  if (typeof value !== 'object') return typeof value === 'string' ? 'text' : `a ${typeof value}`;
  if (value instanceof Date) return 'a time';
  return value instanceof Uint8Array ? 'bytes' : Array.isArray(value) ? 'a list' : 'an object';
}

/** Calculates with floating point. As in SQLite, `%` cuts its operands to integers, and a division by 0 is null. */
export function calculateFloats(operator: ArithmeticOperator, a: number, b: number): number | null {
  if (operator === '/' && b === 0) return null;
  const result = operator === '%' ? Math.trunc(a) % Math.trunc(b) : apply(operator, a, b);
  // Adding 0 turns −0 into 0.
  return Number.isNaN(result) ? null : result + 0;
}

/** Calculates with integers. The result is exact, and a division is rounded toward 0. */
export function calculateIntegers(operator: ArithmeticOperator, a: Numeric, b: Numeric): Numeric | null {
  if ((operator === '/' || operator === '%') && Number(b) === 0) return null;
  if (typeof a === 'number' && typeof b === 'number') {
    const result = operator === '/' ? (a - (a % b)) / b : apply(operator, a, b);
    if (Number.isSafeInteger(result)) return result + 0;
  }
  const exact = apply(operator, BigInt(a), BigInt(b));
  return Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
}

function apply<N extends Numeric>(operator: ArithmeticOperator, left: N, right: N): N {
  // The operators are the same for two bigints.
  const a = left as number;
  const b = right as number;
  switch (operator) {
    case '+':
      return (a + b) as N;
    case '-':
      return (a - b) as N;
    case '*':
      return (a * b) as N;
    case '/':
      return (a / b) as N;
    case '%':
      return (a % b) as N;
  }
}

/** The values of `in`, with SQL's rules for null. */
export class ValueSet {
  readonly #keys = new Set<unknown>();

  get size(): number {
    return this.#keys.size;
  }

  /** Returns true if the value is new. */
  add(value: Value): boolean {
    const { size } = this.#keys;
    return this.#keys.add(keyOf([value])).size > size;
  }

  /** Null if a null on either side leaves the answer open. */
  has(value: Value): boolean | null {
    if (value === null) return this.#keys.size === 0 ? false : null;
    return this.#keys.has(keyOf([value])) || (this.#keys.has(null) ? null : false);
  }
}
