import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Change } from '../../log/batch.js';
import type { Abort } from '../../platform/abort.js';
import type { Projection } from './definition/projection-types.js';

/** Options of `rebuild`. */
export interface RebuildOptions<O extends Tables = Tables> {
  /** Length of a time slice, in ms, after which the event loop continues. Default: 8. */
  readonly sliceMs?: number;
  /** Aborts the rebuild. Nothing has changed then. */
  readonly signal?: Abort;
  /**
   * Called at the end with the rows that differ. Return true to replace the present tables; otherwise nothing changes.
   * It must be synchronous, and must not write.
   */
  readonly accept?: (changes: readonly Change<O>[]) => boolean;
}

/** The result of `rebuild`. */
export interface Rebuilt<O extends Tables> {
  readonly projection: string;
  /** The previous version; undefined if there was none. */
  readonly from: number | undefined;
  readonly to: number;
  /** The offset of the batch that replaced the tables. */
  readonly offset: number;
  /** The rows that differ from the previous tables. */
  readonly changes: readonly Change<O>[];
}

/** A store whose projections can be rebuilt. */
export interface Rebuilding {
  /**
   * Replaces the folds of one of the store's projections while the store is in use. New tables are built in time
   * slices, from the log or from the rows as `from` says; then a single batch writes the rows that differ. To undo it,
   * rebuild the previous version.
   *
   * @param projection the same name and tables, with other folds and another version
   * @returns (a promise of) a report of the rows that differ
   * @throws (rejects) `DefinitionInvalid`, `OffsetCompacted` if batches that it is built from are gone,
   *   `ProjectionFailed`, `WaitAborted` if it was aborted or not accepted, and any error of `accept` or `transact`.
   *   Nothing has changed then.
   */
  rebuild<O extends Tables>(projection: Projection<O>, options?: RebuildOptions<O>): Promise<Rebuilt<O>>;
}
