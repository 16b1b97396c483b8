import type { AnyBatch } from '../batch.js';

/** The batches of a log outside the process. Streams read them where memory no longer has them. */
export interface StoredBatches {
  /** The oldest batch that `read` can return. */
  readonly floor: number;
  /**
   * The batches between two offsets, inclusive, under the current schema. The caller ends the iteration if it stops
   * early, and discards what it has read if the store is restored or values are erased in the meantime.
   */
  read(from: number, to: number): AsyncIterable<AnyBatch>;
  /** Resolves when a restore or erasure that is under way has ended. A read that fails because of one is repeated. */
  whenStable?(): Promise<void>;
}
