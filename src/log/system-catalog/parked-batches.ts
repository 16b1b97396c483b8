import { entriesUnder, type BatchSequences, type Sequences } from './sequences.js';

const PREFIX = 'memoir.parked.';

export function parkedSequences(offsets: readonly number[]): BatchSequences {
  return Object.fromEntries(offsets.map((offset) => [`${PREFIX}${offset}`, offset]));
}

/** The offsets of the batches that a projection has parked, ascending. */
export function parkedOffsets(sequences: Sequences): readonly number[] {
  const offsets = entriesUnder(sequences, PREFIX).map(([, offset]) => offset);
  return offsets.sort((a, b) => a - b);
}
