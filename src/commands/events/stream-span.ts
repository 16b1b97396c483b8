import { checkOptions, MemoirError, show } from '../../platform/errors.js';

export const RANGE_OPTIONS = ['from', 'to', 'reverse', 'limit'] as const;

/** A checked range of positions in a stream. */
export interface Span {
  readonly from: number;
  readonly to: number;
  readonly reverse: boolean;
  readonly limit: number;
}

/** Checks a range, and fills in defaults. @param start the default of `from` @throws `RangeInvalid` */
export function spanOf(range: Partial<Span>, head: number, start = 1): Span {
  checkOptions('a stream', range, RANGE_OPTIONS);
  const { from = start, to = head, reverse = false, limit = Infinity } = range;
  checkWhole('from', from);
  checkWhole('to', to);
  checkWhole('limit', limit);
  if (typeof reverse !== 'boolean')
    throw new MemoirError('RangeInvalid', `reverse must be true or false, got ${show(reverse)}`);
  return { from: Math.max(1, from), to: Math.min(to, head), reverse, limit };
}

function checkWhole(name: string, given: unknown): void {
  if (typeof given === 'number' && given >= 0 && (Number.isSafeInteger(given) || given === Infinity)) return;
  throw new MemoirError('RangeInvalid', `${name} must be a whole number from 0, got ${show(given)}`);
}

/** The oldest position that reading a span may reach, as far as known in advance. */
export function oldestNeeded({ from, to, reverse, limit }: Span): number {
  if (from > to) return Infinity;
  return reverse ? Math.max(from, to - limit + 1) : from;
}
