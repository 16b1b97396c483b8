import { valueIn, type AnySequences, type BatchSequences, type CatalogWriter } from './sequences.js';

const ERASURE = 'memoir.erasure';
const ERASED_BEFORE = 'memoir.setting.erased-before';
const CORRECTION = 'memoir.dependency.corrected';

/** The offset of the newest batch that has erased a row. */
export function erasureOffset(sequences: AnySequences): number | undefined {
  return valueIn(sequences, ERASURE);
}

export function recordErasureOffset(tx: CatalogWriter, offset: number): void {
  tx.recordSequence(ERASURE, offset);
}

/** The offset of the last batch in which a background projection removed erased values. */
export function correctionOffset(sequences: AnySequences): number | undefined {
  return valueIn(sequences, CORRECTION);
}

export function correctionSequences(offset: number): BatchSequences {
  return { [CORRECTION]: offset };
}

/** The Raft index at which the newest erasure of a cluster of memoir 0.13 or earlier ends; 0 if there was none. */
export function erasedBeforeIn(sequences: AnySequences): number {
  return valueIn(sequences, ERASED_BEFORE) ?? 0;
}
