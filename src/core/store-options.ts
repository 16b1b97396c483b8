import type { Tables } from '../codecs/definitions/table-types.js';
import type { Keep } from '../log/retention/retention-options.js';
import type { Limits } from '../txn/writes/write-context.js';
import type { Edition } from './edition.js';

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
   * Selects safe defaults for other options, also in the store's forks and servers. Options that you set win. Set it to
   * 2027 in a new program; docs/reference/edition.md lists its rules. Default: none.
   */
  readonly edition?: Edition | undefined;
  /**
   * How much history the store keeps in memory. Default: the last 100,000 batches, or fewer after a restart or to fit
   * the heap. `memoir/core` limits only their number.
   *
   * By default, all stores of a process share a budget in bytes. On a folder, the window shrinks to a sixteenth of the
   * heap's limit, and older batches are read from the disk. In other stores, it shrinks when the heap is nearly full,
   * with the warning `WindowReduced`. Older batches then leave the `undoStacks`; a stored log can read them
   * asynchronously, and in memory they are gone. A reduced window grows again while half of the heap is free.
   *
   * The budget does not change what a log retains, what a reader holds, or how long ids are remembered. It does not
   * apply if you set `keep`, to `memoir/core`, or to a bare machine with event streams outside `streamsAsState`.
   */
  readonly keep?: Keep;
  /**
   * For how many of the newest batches the store remembers transaction ids, to detect repeated transactions. Each id
   * that a caller passed takes about 150 bytes. An id that the store generated can be forgotten earlier, once its batch
   * is dropped. Default: 100,000.
   */
  readonly idWindow?: number;
  /**
   * The bytes of history that open views and followers may pin beyond `keep`. Above this limit, writes fail with
   * `HistoryFull`. Default: 256 MiB.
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
  /**
   * `development` adds checks that `production` omits. Rows that you read are frozen, and their Dates and bytes are
   * copies: `onError` is warned if you modify one. Rows with accessors or symbol keys are refused. A projection's fold
   * that uses the clock, random numbers or timers throws `ImpureFold`; see `purely`. Default: `development`.
   *
   * The check of Dates and bytes can miss a modification: it compares a row when it is read again, and the last 64 rows
   * or batches when your code next waits. In `production`, rows are the stored objects, also in batches and as the
   * arguments of a fold or a stream's `where`. The other parts of a batch are copies.
   */
  readonly mode?: 'development' | 'production';
  /**
   * Freezes stored rows at any depth in `production`, without the other checks of `development`. Modifying a row that
   * you have read then throws a `TypeError`, instead of changing the state in memory but not the log. Dates and bytes
   * cannot be frozen, and stay mutable. `development` always freezes rows. Default: false.
   */
  readonly freezeRows?: boolean;
  /**
   * Which copy of the row the callback of `update` gets. It may modify a `deep` copy at any depth. A `shallow` one
   * shares its nested objects with earlier reads, so `===` and `indexOf` find them; they are frozen in both modes.
   * Tables with a field for Dates, bytes or untyped data always give a deep copy. Default: `deep`.
   *
   * An update that changes a list stores copies of its items, so reread the list afterwards.
   */
  readonly updateCopy?: 'deep' | 'shallow';
  /**
   * What `update` does with a patch that has `undefined` for a field: `clear` the field, or `refuse` the patch with
   * `RowInvalid`. The callback of `update` can always clear a field, and so can folds and erasures. Default: `clear`.
   */
  readonly undefinedInPatch?: 'clear' | 'refuse';
  /**
   * With true, the setters of the Dates in stored rows, keys, events and `meta` throw a `TypeError`, in every mode.
   * Bytes stay mutable, and so do private copies, such as the row in the callback of `update`. A fork can differ from
   * its parent only if it has its own `tables`. Default: false; with the edition 2027.1, true.
   *
   * On Node 20, `assert.deepStrictEqual` finds a stored Date unequal to an ordinary one. Compare
   * `structuredClone(row)`. Pass such a copy to seroval and Cap'n Web, too, which refuse to serialize a stored Date.
   */
  readonly readOnlyDates?: boolean;
  /**
   * With true, a write fails with `RowInvalid` in every mode unless the table's schema accepts its own output
   * unchanged. So does an update in which the schema would change a value that the update leaves alone. Folds,
   * erasures and migrations are exempt. Default: false; with the edition 2027.1, true.
   */
  readonly requireStableRows?: boolean;
  /**
   * The default of `evenEmpty` for transactions with an `id`. With true, such a transaction gets a batch even if it
   * changes nothing, so that it never runs again. Default: false.
   */
  readonly evenEmpty?: boolean;
  /**
   * What a stream without the option `erasures` does. `handled`: it gets no `meta.erases.old`. `warn`: a stream of
   * whole tables gets that, and a reader that copies it or misses erased rows causes a warning. Default: `warn`.
   */
  readonly erasures?: 'handled' | 'warn';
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
