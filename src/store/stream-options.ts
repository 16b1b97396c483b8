import type { Tables } from '../codecs/definitions/table-types.js';
import type { Change, ChangeKind } from '../log/batch.js';
import type { Position } from '../log/position.js';

/** Selects the batches of a stream, and what they contain. */
export interface StreamOptions<S extends Tables, N extends keyof S & string, M extends string = never> {
  /** The first offset, inclusive. To resume, pass the last one you received plus 1. Default: only new batches. */
  readonly from?: number | Position;
  /** Only changes of these tables. Batches without any selected change or event are skipped. */
  readonly tables?: readonly N[];
  /** Only events of these types. If only changes or only events are selected, the others are left out. */
  readonly events?: readonly M[];
  /** Only changes of these kinds. */
  readonly kinds?: readonly ChangeKind[];
  /** Only changes for which this returns true. */
  readonly where?: (change: Change<Pick<S, N>>) => boolean;
  /** Shown in `stats()` and, if the stream holds history, in `holders()`. */
  readonly label?: string;
}

/** Adds markers between the batches. */
export interface WithMarkers {
  readonly markers: true;
  /** Skipped batches after which a `progress` marker follows. Default: 1,000. */
  readonly progressEvery?: number;
}

export interface FollowOptions {
  /** Prevents batches that the iterator has yet to read from being reclaimed. Default: false. */
  readonly hold?: boolean;
  /**
   * Stores the position of the reader with the log, so that it continues after a restart where it stopped. Needs `hold`
   * and a durable store; `from` is used only the first time. A batch counts as read when the next one is asked for, so
   * the last one may come again. The iteration ends when the store is closed, even if batches remain.
   */
  readonly name?: string;
  /**
   * Releases the batches that a named reader has not read once they take more memory or are older than this. It then
   * reads them from the stored log, and gets `OffsetCompacted` if that has removed them. Default: half of
   * `pinnedBytesMax`, and any age.
   */
  readonly holdLimit?: { readonly bytes?: number; readonly ageMs?: number };
}
