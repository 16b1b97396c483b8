import type { BatchSequences, Sequences } from './sequences.js';

const BEFORE = 'memoir.setting.deleted-before';
const OFFSET = 'memoir.setting.deleted-offset';

/** The index before which all nodes delete their history. */
export function deletedBeforeIn(sequences: Sequences): number {
  return sequences.get(BEFORE) ?? 0;
}

/** The offset of the state at that index; −1 if the proposing node did not know it. */
export function deletedOffsetIn(sequences: Sequences): number {
  return sequences.get(OFFSET) ?? -1;
}

export function deletionSequences(before: number, offset: number): BatchSequences {
  return { [BEFORE]: before, [OFFSET]: offset };
}
