import type { Tables } from '../codecs/definitions/table-types.js';
import type { Change } from '../log/batch.js';
import type { Abort } from '../platform/async/abort.js';
import type { Projection } from './definition/projection-types.js';

/** Options of `rebuild`. */
export interface RebuildOptions<O extends Tables = Tables> {
  /** How long the rebuild may run before it yields to the event loop, in ms. Default: 8. */
  readonly sliceMs?: number;
  /** Aborts the rebuild, which then rejects with `WaitAborted` and leaves the store unchanged. */
  readonly signal?: Abort;
  /**
   * Called when the new tables are built, with the rows that differ from the current tables. Return true to replace the
   * tables, or false to leave them unchanged. It must be synchronous and must not write to the store.
   */
  readonly accept?: (changes: readonly Change<O>[]) => boolean;
}

/** The result of `rebuild`. */
export interface Rebuilt<O extends Tables> {
  readonly projection: string;
  /** The projection's version before the rebuild; undefined if there was none. */
  readonly from: number | undefined;
  /** The projection's version after the rebuild. */
  readonly to: number;
  /** The offset of the batch that replaced the tables. */
  readonly offset: number;
  /** The rows that differ from the previous tables. */
  readonly changes: readonly Change<O>[];
}

/** A store whose projections can be rebuilt. */
export interface Rebuilding {
  /**
   * Replaces one of the store's projections with a new version while the store stays in use. The new tables are built
   * in time slices, from the log or from the current rows, depending on the projection's `from` option. A single batch
   * then writes the rows that differ. The projections that read this one are built again too, in the same batch. One
   * that cannot be built folds the changed rows instead, and warns with `ReaderNotRebuilt`.
   * To revert, call `rebuild` with the previous version.
   *
   * That batch is exempt from `batchChangesMax` and `batchBytesMax`, but not from the log's limit on size. Batches that
   * are not folded yet count towards `pinnedBytesMax`. Afterwards, restoring an earlier snapshot fails with
   * `ProjectionStale`.
   *
   * If a projection's options or inputs change, and any rebuild changes a row, its history begins at that rebuild:
   * `history` and `diff` throw `ProjectionStale` for an earlier range.
   *
   * @param projection the new version: the same name and tables, with different folds and a different `version`
   * @returns a report of the rows that differ
   * @throws (rejects) `DefinitionInvalid`; `OffsetCompacted` if the log lacks batches that the build needs;
   *   `ProjectionFailed`; `WaitAborted` if the rebuild was aborted or not accepted; any error of `accept` or
   *   `transact`. In all these cases, the store is unchanged.
   */
  rebuild<O extends Tables>(projection: Projection<O>, options?: RebuildOptions<O>): Promise<Rebuilt<O>>;
}
