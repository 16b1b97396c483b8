import type { Tables } from '../codecs/definitions/table-types.js';
import type { Change, ChangeKind } from '../log/batch.js';
import type { Position } from '../log/position.js';

/** Options of `changes`, `follow` and `consume`: where the change stream starts, and which changes it includes. */
export interface StreamOptions<S extends Tables, N extends keyof S & string, M extends string = never, Time = never> {
  /**
   * The first offset, inclusive. To resume, pass the last one you received plus 1. A Date means the first batch at or
   * after it, and must not be in the future. Default: only new batches.
   *
   * To keep the position yourself, save `store.lineage` and the offset of each batch that you finish, and resume with
   * `{ lineage, offset: offset + 1 }`. After a restore, that position is refused with `LineageChanged`, while an offset
   * alone is accepted and can give the wrong batches.
   */
  readonly from?: number | Time | Position;
  /** Only changes of these tables. Other batches are skipped, unless they erase rows of these tables. */
  readonly tables?: readonly N[];
  /** Only events of these types. A stream that selects only events gets no row changes, and vice versa. */
  readonly events?: readonly M[];
  /** Only changes of these kinds. */
  readonly kinds?: readonly ChangeKind[];
  /** Only changes for which this returns true. */
  readonly where?: (change: Change<Pick<S, N>>) => boolean;
  /**
   * `'handled'`: the reader keeps no copy of rows, or compares it with the store after an erasure and after a
   * migration. `'replicate'`: it feeds a replica, and gets the whole rows of an erasure, and the erased values in
   * `meta.erases.old`. No other stream gets erased values: see `StreamChange`.
   *
   * Without this option, `onError` gets `ErasureMissed` if a reader of tables without `markers` misses erased rows, and
   * `CopyOutdated` if a reader of tables resumes across a migration. A subscription with a `name` fails with
   * `MigrationMissed` instead of the latter.
   *
   * If a stream without `initial` feeds a copy, give it `markers: true`, so that no filter hides the erasure. Save
   * `store.lastErasure` with the copy, and compare the copy with the tables whenever that offset changes. Erasing
   * fields can also remove whole rows of a projection: `meta.erases.removedFrom` lists those tables.
   */
  readonly erasures?: 'handled' | 'replicate';
  /** Shown in `stats()` and, if the stream holds history, in `holders()`. */
  readonly label?: string;
}

/** Options that make `changes` or `follow` emit a {@link Marker} between batches. */
export interface WithMarkers {
  readonly markers: true;
  /** Emits a `progress` marker after this many consecutive batches were filtered out. Default: 1,000. */
  readonly progressEvery?: number;
}

/** The options that `follow` has in addition to {@link StreamOptions}. */
export interface FollowOptions {
  /**
   * Keeps the store from removing batches that the iterator has not read yet. Writes throw `HistoryFull` once these
   * take more memory than `pinnedBytesMax`. In a folder that retains everything they stay on the disk, so `hold` only
   * keeps `compact` from deleting them. To keep a position across restarts, use `changes({ name })`. Default: false.
   *
   * Other processes do not know of the hold, and can delete the batches from the log. If one of them then erases
   * values, this store drops its copies, which may contain those, and the iterator gets `OffsetCompacted`.
   */
  readonly hold?: boolean;
}
