import type { Tables } from '../codecs/definitions/table-types.js';
import type { Keep } from '../log/retention/retention-options.js';
import type { Limits } from '../txn/writes/write-context.js';

/** The `strict` option of a store, which detects scans that should use an index. */
export interface Strict {
  /** The most consecutive rows that a scan's `filter` may reject before the scan throws `FilterRefused`. */
  readonly filterRows: number;
}

/** The options that every store has. */
export interface CoreOptions<S extends Tables> extends Partial<Limits> {
  /** The tables by name, each created by `table`. */
  readonly tables: S;
  /**
   * How much history the store keeps in memory. Default: `'all'` in `createStore` and forks; otherwise at most 100,000
   * batches, and some 32 MiB for all folders of a process.
   *
   * Without this option, a store in a folder opens with at most 4,096 batches in memory.
   *
   * A store in memory has the only copy of its batches. When the heap is nearly full, it warns, and then refuses writes
   * with `HistoryFull`.
   *
   * The default windows of stored logs, state machines and replicas share a budget in bytes. The windows of all
   * folders together take about 32 MiB, or a sixteenth of the heap's limit if that is less, and older batches are read
   * from the disk. Other windows shrink when the heap is nearly full, with the warning `WindowReduced`. Older batches
   * then leave the `undoStacks`, and only a stored log can read them, asynchronously. A reduced window grows again
   * while half of the heap is free.
   *
   * The budget does not change what a log retains, what a reader holds, or how long ids are remembered. It does not
   * apply if you set `keep`, or to a bare machine with event streams outside `streamsAsState`.
   *
   * In a browser, memoir cannot measure the heap, so it does not remove old batches from memory when the heap fills up.
   * Limit those batches yourself, with the option `keep`.
   */
  readonly keep?: Keep;
  /**
   * How many transaction ids the store remembers at least, to detect repeated transactions. It forgets an id only when
   * callers have given this many newer ids, and the id is more than five minutes older than the newest batch. Each id
   * takes its length plus about 20 bytes. With 0, the store remembers none. Default: 100,000.
   *
   * An id that the store generated does not count, and can be forgotten once its batch is dropped. In a state machine,
   * the option is a number of batches, and the age does not matter.
   */
  readonly idWindow?: number;
  /**
   * The bytes of history that open views and followers may pin beyond `keep`. Above this limit, writes fail with
   * `HistoryFull`. Default: 256 MiB.
   *
   * This limit counts only history beyond `keep` or the default window, so a reader can fill the heap before it
   * applies. To have writes refused earlier, set `keep: { bytes }`. A limit in `batches` does not bound memory, because
   * a batch can have any size.
   */
  readonly pinnedBytesMax?: number;
  /**
   * Refuses queries that need an index: a `filter` that rejects more than `filterRows` consecutive rows throws
   * `FilterRefused`. Default: no limit.
   *
   * The message suggests an index. A range without a filter is never refused. A query of `memoir/query` also throws
   * `FilterRefused` if a missing index makes a query skip, sort or join more than `filterRows` rows.
   */
  readonly strict?: Strict;
  /** Returns milliseconds since 1970. Default: `Date.now`. Commit times never go back, even if the clock does. */
  readonly clock?: () => number;
  /** The lineage of the log: the id that distinguishes its offsets from those of other logs. Default: a random id. */
  readonly lineage?: string;
  /**
   * Receives errors that no caller can catch, such as errors thrown by subscribers, snapshots that are damaged or
   * cannot be saved, and failures of the log. It also gets warnings, which have `isWarning`.
   * Default: `console.error`.
   */
  readonly onError?: (error: unknown) => void;
}
