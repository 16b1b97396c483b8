// A stable radix sort of rows by their fields, in steps. It reads each row once per field, in the order of the list,
// which is usually that of the rows in memory. The other passes only read typed arrays.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { compareParts, type KeyPart } from '../../../codecs/keys/key.js';
import { inSteps, NUMBERS_PER_STEP, ROWS_PER_STEP, type Stepwise } from './in-steps.js';
import { encodeBytes, SKIP_MAX } from './key-prefix.js';

/** The most values that are sorted by comparing them, which is one step. */
const COMPARED_MAX = 4096;

/** How many two-byte digits of an encoded value one round sorts by. */
const DIGITS = 6;

type ValueAt = (i: number) => KeyPart;

/**
 * Sorts rows by fields, and keeps the order of rows with equal values.
 * @returns the indexes of the rows in order; undefined if many values differ only after more bytes than prefixes reach
 */
export function* sortRows(rows: readonly Row[], fields: readonly string[]): Stepwise<Int32Array | undefined> {
  const order = indexesOf(rows.length);
  for (const field of fields.toReversed())
    if (!(yield* sortByValues(order, (i) => rows[i]![field] as KeyPart, 0))) return undefined;
  return order;
}

/** True if no row comes after the next one by these fields. */
export function areAscending(rows: readonly Row[], fields: readonly string[]): Stepwise<boolean> {
  return inSteps(rows.length - 1, ROWS_PER_STEP, (from, to) => {
    for (let i = from; i < to; i++) if (isAfter(rows[i]!, rows[i + 1]!, fields)) return false;
    return true;
  });
}

function isAfter(a: Row, b: Row, fields: readonly string[]): boolean {
  for (let i = 0; i < fields.length; i++) {
    const order = compareParts(a[fields[i]!] as KeyPart, b[fields[i]!] as KeyPart);
    if (order !== 0) return order > 0;
  }
  return false;
}

function indexesOf(length: number): Int32Array {
  const indexes = new Int32Array(length);
  for (let i = 0; i < length; i++) indexes[i] = i;
  return indexes;
}

/** Sorts a permutation in place. The first `skip` bytes of all encoded values are equal. */
function* sortByValues(order: Int32Array, valueAt: ValueAt, skip: number): Stepwise<boolean> {
  if (yield* sortByFewValues(order, valueAt)) return true;
  if (skip > SKIP_MAX) return false;
  const digits = Array.from({ length: DIGITS }, () => new Uint16Array(order.length));
  yield* inSteps(order.length, ROWS_PER_STEP, (from, to) => writeDigits(valueAt, skip, digits, from, to));
  for (const column of digits.toReversed()) yield* sortByDigit(order, column, 1 << 16);
  const compare = (a: number, b: number): number => compareParts(valueAt(a), valueAt(b));
  for (let start = 0, stepEnd = ROWS_PER_STEP; start < order.length;) {
    const end = endOfTies(order, digits, start);
    if (end - start > COMPARED_MAX) {
      const ties = order.slice(start, end);
      const sorted = indexesOf(ties.length);
      if (!(yield* sortByValues(sorted, (i) => valueAt(ties[i]!), skip + 2 * DIGITS))) return false;
      order.set(
        sorted.map((i) => ties[i]!),
        start,
      );
    } else if (end - start > 1) order.set([...order.subarray(start, end)].sort(compare), start);
    start = end;
    if (start < stepEnd) continue;
    stepEnd = start + ROWS_PER_STEP;
    yield;
  }
  return true;
}

/** Sorts in one pass, by the rank of each value. Returns false, and changes nothing, if there are many values. */
function* sortByFewValues(order: Int32Array, valueAt: ValueAt): Stepwise<boolean> {
  const numbers = new Map<KeyPart, number>();
  const column = new Uint16Array(order.length);
  const areFew = yield* inSteps(order.length, ROWS_PER_STEP, (from, to) => {
    for (let i = from; i < to; i++) {
      const value = valueAt(i);
      let number = numbers.get(value);
      if (number === undefined) numbers.set(value, (number = numbers.size));
      column[i] = number;
    }
    return numbers.size <= COMPARED_MAX;
  });
  if (!areFew) return false;
  const ranks = new Uint16Array(numbers.size);
  [...numbers.keys()].sort(compareParts).forEach((value, rank) => (ranks[numbers.get(value)!] = rank));
  yield* inSteps(order.length, NUMBERS_PER_STEP, (from, to) => {
    for (let i = from; i < to; i++) column[i] = ranks[column[i]!]!;
  });
  yield* sortByDigit(order, column, ranks.length);
  return true;
}

/** Encodes values as in key prefixes, and stores each digit in its own column. */
function writeDigits(valueAt: ValueAt, skip: number, digits: readonly Uint16Array[], from: number, to: number): void {
  for (let i = from; i < to; i++) {
    const bytes = encodeBytes([valueAt(i)], false, 0x00, skip + 2 * DIGITS);
    for (let d = 0; d < DIGITS; d++) digits[d]![i] = (bytes[skip + 2 * d]! << 8) | bytes[skip + 2 * d + 1]!;
  }
}

/** A counting sort by digits below `base`. */
function* sortByDigit(order: Int32Array, column: Uint16Array, base: number): Stepwise {
  const next = new Int32Array(base + 1);
  yield* inSteps(order.length, NUMBERS_PER_STEP, (from, to) => {
    for (let i = from; i < to; i++) next[column[i]! + 1]!++;
  });
  if (next[column[0]! + 1] === order.length) return;
  accumulate(next);
  const before = order.slice();
  yield* inSteps(order.length, NUMBERS_PER_STEP, (from, to) => {
    for (let i = from; i < to; i++) order[next[column[before[i]!]!]!++] = before[i]!;
  });
}

function accumulate(counts: Int32Array): void {
  for (let i = 1; i < counts.length; i++) counts[i]! += counts[i - 1]!;
}

/** The end of the range of `order` whose digits equal those at `start`. */
function endOfTies(order: Int32Array, digits: readonly Uint16Array[], start: number): number {
  let end = start + 1;
  // The last digit is the most likely to differ.
  for (; end < order.length; end++)
    for (let d = DIGITS - 1; d >= 0; d--) if (digits[d]![order[end]!] !== digits[d]![order[start]!]) return end;
  return end;
}
