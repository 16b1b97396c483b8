import type { AnyBatch } from '../batch.js';
import type { AnyFilter } from './change-filter.js';

/** What a store that can erase and migrate adds to its streams. It is not used for streams that feed replicas. */
export interface StreamGuard {
  /** True for the batch of a running erasure, which still has the original rows. */
  hasErasedRows(batch: AnyBatch): boolean;
  /** Removes the erased values from the part of such a batch that a filter has selected. */
  hide(selected: AnyBatch, whole: AnyBatch): AnyBatch;
  /** Warns, in the background, if a release has changed the selected tables since batch `last` was written. */
  checkMigrations(last: number, filter: AnyFilter, reader: string): void;
}
