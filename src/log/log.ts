import type { AnyBatch } from './batch.js';
import type { HistoryStamp } from './history/history-stamp.js';
import type { BatchSelection } from './history/batch-selection.js';

/** Batches at offsets 1, 2, 3 … without gaps. */
export interface ReadOnlyLog {
  /** A random id of the log. Offsets are only comparable within one lineage. */
  readonly lineage: string;
  /** The oldest readable batch; `head + 1` if there is none. */
  readonly floor: number;
  /** The newest batch; 0 if there has been none. */
  readonly head: number;
  /** The time of the newest batch, even if that has been truncated; −Infinity if there has been none. */
  readonly lastAt: number;
  /** Returns a stamp that detects whether a later erasure or restore has invalidated what was read. */
  stamp(): HistoryStamp;
  /** The batch at an offset. @throws `OffsetCompacted`, `OffsetInFuture` */
  at(offset: number, selection?: BatchSelection): AnyBatch;
  /** Like `at`, but undefined if the batch cannot be read. */
  find(offset: number): AnyBatch | undefined;
  /** The batches between two offsets, inclusive. @throws `OffsetCompacted`, `OffsetInFuture` */
  read(from: number, to?: number): Iterable<AnyBatch>;
}

/**
 * The log of a store: batches at offsets 1, 2, 3 … without gaps.
 *
 * An implementation guarantees:
 * - Appended batches can be read back, deep-equal, until they are truncated.
 * - `append` is atomic, and throws if `expect` is not the head.
 * - Offsets never go back, and `at` never decreases.
 *
 * The caller does not modify batches after appending them, and appends batches whose offsets follow the head.
 */
export interface Log extends ReadOnlyLog {
  /** Appends batches and returns the new head. @throws `Conflict` if the head is not `expect` */
  append(batches: readonly AnyBatch[], options: { readonly expect: number }): number;
  /** The time of a batch, or of the newest removed one if the offset is below the floor. */
  timeOf(offset: number): number;
  /** The offset of the last batch at or before a time; may be `floor − 1`. @throws `OffsetCompacted` */
  offsetAt(time: number): number;
  truncateBefore(offset: number): void;
  /** Refuses all further appends. */
  close(): void;
}
