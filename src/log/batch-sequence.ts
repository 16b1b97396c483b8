import type { AnyBatch } from './batch.js';

/** Consecutive batches, which can be iterated once. */
export interface BatchSequence extends AsyncIterable<AnyBatch> {
  /** Takes the next batch if it was read ahead, which saves the promises of the iterator. */
  takeReady?(): AnyBatch | undefined;
}
