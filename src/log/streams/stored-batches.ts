import type { AnyBatch } from '../batch.js';

/** The batches of a log outside the process. Streams read them where memory no longer has them. */
export interface StoredBatches {
  /** The oldest batch that can be read. */
  readonly floor: number;
  /** The caller discards it, and what it has read, if the store is restored or values are erased. */
  cursor(): StoredCursor;
  /**
   * Reads the batches from an offset on synchronously, if `keep` allows them in memory and they just have not been
   * loaded. Undefined for older ones.
   */
  windowReader?(from: number): ((offset: number) => AnyBatch) | undefined;
  /** Resolves when a restore or erasure that is under way has ended. A read that fails because of one is repeated. */
  whenStable?(): Promise<void>;
}

/** Reads stored batches under the current schema, and ahead while they are consecutive. It keeps no file open. */
export interface StoredCursor {
  /** A batch if it was read ahead, unless it is time to let other work run. */
  find(offset: number): AnyBatch | undefined;
  load(offset: number): Promise<AnyBatch>;
}
