import type { BatchSequences, SequenceEntry, Sequences } from './sequences.js';

const NEWEST = 'memoir.incomplete';

/** The sequence `memoir.incomplete.<first offset>.<projection>` has the last offset of a range. */
const RANGE = /^memoir\.incomplete\.(\d+)\.(.+)$/s;

/** The sequence `memoir.incomplete.removals.<first offset>.<table>` has the last offset of a range. */
const REMOVALS = /^memoir\.incomplete\.removals\.(\d+)\.(.+)$/s;

type OffsetRange = Pick<IncompleteRange, 'from' | 'to'>;

/** An inclusive range of batches whose deletions from a table are _removals_: updates to a version that was erased. */
export interface RemovalRange extends OffsetRange {
  readonly table: string;
}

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

export function newestRangeEntry(offset: number): BatchSequences {
  return { [NEWEST]: offset };
}

export function incompleteRanges(sequences: Iterable<SequenceEntry>): readonly IncompleteRange[] {
  return [...sequences].flatMap(([name, to]) => {
    const [, from, projection] = RANGE.exec(name) ?? [];
    return projection === undefined ? [] : { projection, from: Number(from), to };
  });
}

export function removalRanges(sequences: Iterable<SequenceEntry>): readonly RemovalRange[] {
  return [...sequences].flatMap(([name, to]) => {
    const [, from, table] = REMOVALS.exec(name) ?? [];
    return table === undefined ? [] : { table, from: Number(from), to };
  });
}

/**
 * The sequences that add what an erasure has removed to the stored ranges.
 *
 * @param loss its ranges, ascending for each projection and table
 * @param offset the offset of the batch which records them
 */
export function lossSequences(
  loss: { readonly incomplete: readonly IncompleteRange[]; readonly removals: readonly RemovalRange[] },
  stored: Sequences,
  offset: number,
): BatchSequences {
  const incomplete = additions(loss.incomplete, incompleteRanges(stored), ({ projection }) => projection);
  const removals = additions(loss.removals, removalRanges(stored), ({ table }) => table);
  const entries = [
    ...incomplete.map(({ projection, from, to }) => [`${NEWEST}.${from}.${projection}`, to] as const),
    ...removals.map(({ table, from, to }) => [`${NEWEST}.removals.${from}.${table}`, to] as const),
  ];
  return entries.length === 0 ? {} : Object.fromEntries([...entries, [NEWEST, offset]]);
}

/** The ranges that the stored ones do not cover. One that begins within a stored range extends it. */
function additions<R extends OffsetRange>(
  ranges: readonly R[],
  stored: readonly R[],
  nameOf: (range: R) => string,
): R[] {
  return ranges.flatMap((range) => {
    const around = stored.filter(
      (one) => nameOf(one) === nameOf(range) && one.from <= range.from && range.from <= one.to,
    );
    return around.some(({ to }) => range.to <= to) ? [] : { ...range, from: around[0]?.from ?? range.from };
  });
}
