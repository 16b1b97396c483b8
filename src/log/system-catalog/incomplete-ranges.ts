import type { BatchSequences, SequenceEntry, Sequences } from './sequences.js';

const NEWEST = 'memoir.incomplete';

/** The sequence `memoir.incomplete.<first offset>.<projection>` has the last offset of a range. */
const RANGE = /^memoir\.incomplete\.(\d+)\.(.+)$/s;

/** An inclusive range of offsets at which a projection lacks rows because of an erasure. */
export interface IncompleteRange {
  readonly projection: string;
  readonly from: number;
  readonly to: number;
}

/** The offset of the newest batch that has recorded a range. */
export function newestRangeOffset(sequences: Sequences): number | undefined {
  return sequences.get(NEWEST);
}

export function incompleteRanges(sequences: Iterable<SequenceEntry>): readonly IncompleteRange[] {
  return [...sequences].flatMap(([name, to]) => {
    const [, from, projection] = RANGE.exec(name) ?? [];
    return projection === undefined ? [] : { projection, from: Number(from), to };
  });
}

/** @param offset the offset of the batch which records the ranges */
export function rangeSequences(ranges: readonly IncompleteRange[], offset: number): BatchSequences {
  const entries = ranges.map(({ projection, from, to }) => [`${NEWEST}.${from}.${projection}`, to] as const);
  return Object.fromEntries([...entries, [NEWEST, offset]]);
}
