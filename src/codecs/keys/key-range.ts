import { show, showOutline, type MemoirError } from '../../platform/errors.js';
import { compareParts, indexError, toKey, type Key, type KeyPart, type IndexName } from './key.js';

/**
 * A position in the order of an index: just before (`side` −1) or just after (`side` 1) every key that begins with
 * `parts`. With `isPrefix`, the last part is a prefix of a string. A stored key is a bound of side 0.
 */
export interface RangeBound {
  readonly parts: Key;
  readonly side: -1 | 0 | 1;
  readonly isPrefix: boolean;
}

export interface KeyInterval {
  readonly low: RangeBound;
  readonly high: RangeBound;
}

export const FULL_RANGE: KeyInterval = {
  low: { parts: [], side: -1, isPrefix: false },
  high: { parts: [], side: 1, isPrefix: false },
};

/** A range before its types are checked. */
export interface AnyRange {
  readonly prefix?: readonly unknown[];
  readonly startsWith?: readonly unknown[];
  readonly gt?: readonly unknown[];
  readonly gte?: readonly unknown[];
  readonly lt?: readonly unknown[];
  readonly lte?: readonly unknown[];
  readonly reverse?: boolean;
  readonly limit?: number;
  readonly filter?: unknown;
}

/** The order of bounds along an index. */
export function compareBounds(a: RangeBound, b: RangeBound): number {
  const shared = Math.min(a.parts.length, b.parts.length);
  for (let i = 0; i < shared; i++) {
    const x = a.parts[i]!;
    const y = b.parts[i]!;
    const aCut = a.isPrefix && i === a.parts.length - 1;
    const bCut = b.isPrefix && i === b.parts.length - 1;
    if (aCut && isStringPrefix(y, x) && !(bCut && x === y)) return a.side;
    if (bCut && isStringPrefix(x, y) && !(aCut && x === y)) return -b.side;
    const order = compareParts(x, y);
    if (order !== 0) return order;
    if (aCut !== bCut) return aCut ? a.side : -b.side;
  }
  if (a.parts.length < b.parts.length) return a.side;
  if (a.parts.length > b.parts.length) return -b.side;
  return Math.sign(a.side - b.side);
}

/** True if both are strings and `part` begins with `start`. */
export function isStringPrefix(part: KeyPart, start: KeyPart): boolean {
  return typeof part === 'string' && typeof start === 'string' && part.startsWith(start);
}

/** The interval of all keys that begin with `parts`. */
export function prefixInterval(parts: Key): KeyInterval {
  return { low: { parts, side: -1, isPrefix: false }, high: { parts, side: 1, isPrefix: false } };
}

/** The parts that all keys of an interval begin with; empty if that is not known. */
export function commonParts({ low, high }: KeyInterval): Key {
  return low.parts === high.parts && !low.isPrefix ? low.parts : FULL_RANGE.low.parts;
}

const OPTIONS = new Set(['prefix', 'startsWith', 'gt', 'gte', 'lt', 'lte', 'reverse', 'limit', 'filter']);

/**
 * Checks a range and returns the interval of keys that it covers.
 *
 * @param width the number of parts in the index's keys; 0 if it varies
 * @param fold the index's normalisation of key parts, e.g. lower-casing
 * @param index the index, for errors
 * @throws `RangeInvalid`, `KeyInvalid`
 */
export function toInterval(
  range: AnyRange,
  width: number,
  fold: (part: KeyPart) => KeyPart,
  index: IndexName,
): KeyInterval {
  checkOptions(range, index);
  const { prefix, startsWith, gt, gte, lt, lte } = range;
  // Each bound is handled inline, because a closure per bound would slow down callers that read many ranges.
  const options: IndexOptions = { width, fold, index };
  let { low, high } = FULL_RANGE;
  if (prefix !== undefined) ({ low, high } = prefixInterval(partsOf('prefix', prefix, options)));
  if (startsWith !== undefined) {
    const parts = partsOf('startsWith', startsWith, options);
    if (typeof parts.at(-1) !== 'string') throw invalid(index, 'the last part of startsWith must be a string');
    low = maxBound({ parts, side: -1, isPrefix: true }, low);
    high = minBound({ parts, side: 1, isPrefix: true }, high);
  }
  if (gt !== undefined) low = maxBound({ parts: partsOf('gt', gt, options), side: 1, isPrefix: false }, low);
  if (lt !== undefined) high = minBound({ parts: partsOf('lt', lt, options), side: -1, isPrefix: false }, high);
  if (gte !== undefined) low = maxBound({ parts: partsOf('gte', gte, options), side: -1, isPrefix: false }, low);
  if (lte !== undefined) high = minBound({ parts: partsOf('lte', lte, options), side: 1, isPrefix: false }, high);
  return { low, high };
}

interface IndexOptions {
  readonly width: number;
  readonly fold: (part: KeyPart) => KeyPart;
  readonly index: IndexName;
}

function partsOf(name: string, value: unknown, { width, fold, index }: IndexOptions): Key {
  if (!Array.isArray(value)) throw invalid(index, `${name} must be a list of key parts, got ${showOutline(value)}`);
  if (width > 0 && value.length > width)
    throw invalid(index, `${name} has ${value.length} parts, but keys have only ${width}`);
  return toKey(value, index).map(fold);
}

function maxBound(bound: RangeBound, low: RangeBound): RangeBound {
  return compareBounds(bound, low) > 0 ? bound : low;
}

function minBound(bound: RangeBound, high: RangeBound): RangeBound {
  return compareBounds(bound, high) < 0 ? bound : high;
}

function checkOptions(range: AnyRange, index: IndexName): void {
  if (typeof range !== 'object' || (range as unknown) === null || Array.isArray(range))
    throw invalid(index, `a range must be an object such as { prefix: ['a'], limit: 10 }, got ${show(range)}`);
  for (const name of Object.keys(range)) {
    if (!OPTIONS.has(name)) throw invalid(index, `${show(name)} is not an option: use ${[...OPTIONS].join(', ')}`);
  }
  if (range.gt !== undefined && range.gte !== undefined)
    throw invalid(index, 'gt and gte cannot be combined: use one of them');
  if (range.lt !== undefined && range.lte !== undefined)
    throw invalid(index, 'lt and lte cannot be combined: use one of them');
  const { limit, reverse, filter } = range;
  if (limit !== undefined && (!Number.isInteger(limit) || limit < 0) && limit !== Infinity)
    throw invalid(index, `limit must be a whole number of rows, got ${show(limit)}`);
  if (reverse !== undefined && typeof reverse !== 'boolean')
    throw invalid(index, `reverse must be true or false, got ${show(reverse)}`);
  if (filter !== undefined && typeof filter !== 'function')
    throw invalid(index, `filter must be a function of a row, got ${show(filter)}`);
}

function invalid(index: IndexName, message: string): MemoirError {
  return indexError('RangeInvalid', index, message);
}
