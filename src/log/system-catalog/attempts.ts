import type { CatalogWriter, Sequences } from './sequences.js';

/** Outside the state hash: memoir 0.10 has stored the hashes of the same entries without these marks. */
export const ATTEMPT_PREFIX = 'memoir.dependency.attempt.';

/** Stored by index. */
const OVERLAPS = ['none', 'joined', 'overtaken', 'shared'] as const;

/** Says that a delivery was running, or had just failed, in processes that have not stopped cleanly. */
export interface AttemptMark {
  /** The number of such processes in a row. A mark with 0 is unused. */
  readonly count: number;
  /** Always written as `none`. Marks of memoir 0.11 have the others if the delivery did not run alone. */
  readonly overlap: (typeof OVERLAPS)[number];
}

/** A mark, with the `offset` and `place` of its delivery. */
export interface StoredMark extends AttemptMark {
  readonly offset: number;
  readonly place: number;
}

export function markOf(count: number): AttemptMark {
  return { count, overlap: 'none' };
}

/** The crashes that count against a delivery. A mark with an overlap also counts those of an unknown cause. */
export function crashesOf({ count, overlap }: AttemptMark): number {
  return overlap === 'none' ? count : 1;
}

/** The marks of an effect, by slot. Sequences cannot be deleted, so marks reuse numbered slots. */
export function attemptMarks(sequences: Sequences, effect: string): readonly StoredMark[] {
  const marks: StoredMark[] = [];
  for (let slot = 0; sequences.has(nameOf(effect, slot, 'count')); slot++) {
    const get = (field: keyof StoredMark): number => sequences.get(nameOf(effect, slot, field))!;
    marks.push({ offset: get('offset'), place: get('place'), count: get('count'), overlap: OVERLAPS[get('overlap')]! });
  }
  return marks;
}

export function setAttemptMark(tx: CatalogWriter, effect: string, slot: number, mark: StoredMark): void {
  for (const field of ['offset', 'place', 'count'] as const) tx.setSequence(nameOf(effect, slot, field), mark[field]);
  tx.setSequence(nameOf(effect, slot, 'overlap'), OVERLAPS.indexOf(mark.overlap));
}

function nameOf(effect: string, slot: number, field: keyof StoredMark): string {
  return `${ATTEMPT_PREFIX}${slot}.${field}.${effect}`;
}
