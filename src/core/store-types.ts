import { type Observable } from 'rxjs';
import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { KeyOf, RowOf, Tables } from '../codecs/definitions/table-types.js';
import type { Batch, Change, ChangeKind, Meta } from '../log/batch.js';
import type { Position } from '../log/position.js';
import type { Marker } from '../log/streams/cursor.js';
import type { Holder } from '../engine/history/pins.js';
import type { Equality, Stamped } from '../engine/views/live/maintainer.js';
import type { View } from '../engine/views/view-types.js';
import type { Appended, Body, DryRun, Repeated, TransactOptions, Unchanged } from '../txn/transaction-types.js';
import type { FollowOptions, StreamOptions, WithMarkers } from './stream-options.js';

/** A change of a row, with the batch that made it. */
export interface RowChange<R> {
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
  readonly kind: ChangeKind;
  readonly before: R | undefined;
  readonly after: R | undefined;
}

/** Options of `diff`. */
export interface DiffOptions<N extends string = string> {
  /** The tables to compare. Default: all, with those of projections. */
  readonly tables?: readonly N[];
}

/** The batches in which `history` looks for changes. */
export interface HistoryRange<Time = never> {
  /** The first batch; for a Date, the first at or after it. Default: 1. */
  readonly from?: number | Time | Position;
  /** The last batch, inclusive; for a Date, the last at or before it. Default: the head. */
  readonly to?: number | Time | Position;
}

/**
 * The read methods that every store has for its current state and its changes.
 *
 * Inside the body of `transact`, `head`, `now` and `read` show the state at which that body began. It includes
 * earlier transactions that still wait for the log, and lacks the body's own writes. If one of those transactions
 * fails, a view or event stream of that state throws `ViewClosed`, with the reason `StateRefused`.
 *
 * Change streams, live queries and snapshots have only commits. A change stream can begin at any offset up to
 * `head + 1`, and delivers the batches that the log commits from there on. One with `name`, `after` or `initial` begins
 * no later than the first batch that still waits, since its position must be in the log.
 *
 * @typeParam Time `Date` if a Date can bound a read wherever an offset does, as in all stores of memoir
 */
export interface PresentReads<S extends Tables, E extends Events = NoEvents, Time = never> {
  /** The id of the log. An offset is valid only together with the lineage it came from. */
  readonly lineage: string;
  /**
   * The offset of the newest batch; 0 if there is none. Inside a body, that batch may still fail, and another then gets
   * its offset. So do not cache what a body reads by `head`.
   */
  readonly head: number;
  /**
   * The offset of the oldest batch that can be read: 1 if no history was deleted, and `head + 1` if all of it was. If
   * another process deletes batches of a shared log, this offset moves only when a read finds them gone.
   */
  readonly retainedFrom: number;
  /**
   * Returns a view of the current state. Until the next batch, all callers share the same view: closing it closes it
   * for all of them, and it keeps the first caller's `label`. For a private view, use `asOf(store.head)`, or use
   * `read`, which also closes the view for you.
   */
  now(options?: { readonly label?: string }): View<S>;
  /** Calls `query` with a view of the current state, closes the view, and returns the query's result. */
  read<A>(query: (view: View<S>) => A): A;
  /** The batch at the head; undefined if there is none, or if the store was started from a snapshot without it. */
  lastBatch(): Batch<S, E> | undefined;
  /**
   * Returns an Observable of committed batches: by default only new ones; with `from`, first the batches in the log
   * from that offset on, then new ones, without gaps or duplicates.
   *
   * `store.changes().subscribe(…)` calls your function synchronously, so a slow function delays the code that writes.
   * If the function throws, it is unsubscribed, and the store's `onError` gets the error. For work that is slow or can
   * fail, use a subscription with `handleMessages`.
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
   * const store = createStore({ tables: { tasks } });
   * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
   * store.changes({ from: 1 }).subscribe(({ changes }) => console.log(changes[0]?.kind)); // insert, then update
   * store.transact((tx) => tx.tasks.update('t1', { done: true }));
   * ```
   */
  changes<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options: StreamOptions<S, N, M, Time> & WithMarkers,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  changes<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M, Time>,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>>>;
  /**
   * Like `changes`, but returns an async iterator, which reads each batch only when you ask for it. The iterator reads
   * from memory or from the log, so a slow loop never makes a writer wait. The log saves no position for the iterator:
   * to continue after a restart, use `changes({ name })`.
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
   * const store = createStore({ tables: { tasks } });
   * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
   * store.transact((tx) => tx.tasks.update('t1', { done: true }));
   * for await (const { offset } of store.follow({ from: 1 })) {
   *   console.log(offset); // 1, then 2
   *   if (offset === store.head) break; // or the loop would wait for more
   * }
   * ```
   */
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options: StreamOptions<S, N, M, Time> & FollowOptions & WithMarkers,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M, Time> & FollowOptions,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>>>;
  /**
   * Runs a query on the current state, and returns its result as `value`. Pass `next` as `from` to `changes` or
   * `follow` to receive exactly the batches after that state. Like those batches, the query sees the recorded rows of
   * projections, even in a read-only store that folds its own.
   */
  snapshotThenFollow<A>(query: (view: View<S>) => A): { readonly value: A; readonly next: Position };
  /**
   * Returns an Observable that emits the query's current result, and then each result that differs from the previous
   * one. A query function reruns only when data that it read has changed; a query built with `memoir/query` is updated
   * incrementally from the changed rows. Instances of your own classes in a result are compared by identity, and are
   * not copied.
   *
   * If you wrap a query of `memoir/query` in a function, memoir reruns the whole query after each change. Write
   * `store.live(query)`, not `store.live((db) => query(db))`.
   *
   * A live query without a suitable index slows down writes, because updating its result can scan the table. If the
   * query has a `limit`, index its `orderBy` fields. If it has a join, index the joined fields of both tables.
   *
   * A function runs separately for each subscription. A subscriber may modify a result, but not the rows in it. Equal
   * queries share one result, so copy a `Uint8Array` in a result before you modify it. Each emission copies the list of
   * rows, so give a long list that changes often a `limit`.
   *
   * RxJS's `auditTime` limits emissions, but memoir still updates the result after each batch. On a synchronous store,
   * wrap several transactions in `store.together(() => { … })` to update it once.
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
   * const store = createStore({ tables: { tasks } });
   * store.live((db) => db.tasks.size).subscribe((size) => console.log(size)); // 0, then 1
   * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
   * store.transact((tx) => tx.tasks.update('t1', { done: true })); // emits nothing
   * ```
   */
  live<A>(
    query: (view: View<S>) => A,
    options: { readonly stamped: true; readonly equal?: Equality<A>; readonly label?: string },
  ): Observable<Stamped<A>>;
  live<A>(
    query: (view: View<S>) => A,
    options?: { readonly equal?: Equality<A>; readonly label?: string },
  ): Observable<A>;
  /** Lists the open views and followers that prevent history from being removed, oldest first. */
  holders(): readonly Holder[];
}

/**
 * The read methods of a store of `memoir/core`. Its past is in memory, so it answers immediately. The reads of the past
 * throw `OffsetCompacted` for a batch that was removed, and `OffsetInFuture` for one that does not exist yet.
 */
export interface CoreReadableStore<S extends Tables, E extends Events = NoEvents, Time = never> extends PresentReads<
  S,
  E,
  Time
> {
  /** Opens a view of a past state: after the batch at an offset, at a Date, or at the position of a page token. */
  asOf(point: number | Date | Position, options?: { readonly label?: string }): View<S>;
  /** Returns the batch at an offset. */
  batch(offset: number | Position): Batch<S, E>;
  /**
   * Returns the batch of the transaction with this id, or undefined if the id is unknown. If the log has removed the
   * batch but the store still remembers the id, the returned batch has no changes and no events.
   */
  batchOf(id: string): Batch<S, E> | undefined;
  /** Returns the net change of each row between the states at two offsets or times. `from` may be later than `to`. */
  diff(
    from: number | Time | Position,
    to: number | Time | Position,
    options?: DiffOptions<keyof S & string>,
  ): readonly Change<S>[];
  /**
   * Returns the changes of one row, oldest first, each with its batch's time and metadata.
   *
   * @param range Default: from the first batch to the head. The result is complete, or the call throws: for only the
   *   batches that the store still has, pass `{ from: store.retainedFrom }`.
   */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange<Time>,
  ): readonly RowChange<RowOf<S[N]>>[];
}

/** What a call returns: its result, or a promise of it where the store may have to wait for its log. */
export type Outcome<IsAsync extends boolean, A> = IsAsync extends true ? Promise<A> : A;

export interface TransactMethods<S extends Tables, E extends Events, IsAsync extends boolean> {
  /**
   * Runs a function as one transaction. Its changes are committed atomically as one batch, or not at all.
   *
   * With a durable log, `transact` returns a promise that resolves once the batch is in the log, and rejects instead of
   * throwing. The body still runs immediately, on a state that includes all earlier transactions. Until the batch is in
   * the log, only later transactions see its changes. Promises settle in the order of the calls.
   *
   * On a shared log, a body that reads events which are not in memory is rolled back, even if it catches the error. It
   * runs again once its stream is loaded, and the bodies of later calls wait for that.
   *
   * @param body reads and writes through `tx`, synchronously; if it throws, everything is rolled back, and the caller
   *   gets the error
   * @throws any error of the body; `Conflict` if `expect` does not hold; `NestedTransaction` inside another
   *   transaction; `AsyncBody` if the body returns a promise; `ResultRefused` if it returns work that has not run, or
   *   a `Left` after writing; `HistoryFull` if readers pin more than `pinnedBytesMax`,
   *   or if the history of a store in memory would fill the heap; `MetaInvalid`; `StoreClosed`.
   *   With a durable log: `PendingFull` above `pendingBytesMax`; `LogRefused` if the
   *   batch is certainly not in the log; `OutcomeUnknown`, with the transaction's `id`, if it may be; `Aborted` if an
   *   earlier transaction failed in one of these two ways, or a `restore` intervened. After a failed write to the log,
   *   the store is read-only until it is reopened.
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
   * const store = createStore({ tables: { tasks } });
   * const batch = store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }), { meta: { actor: 'ada' } });
   * console.log(batch.offset, batch.result); // 1 { id: 't1', done: false }
   * ```
   */
  transact<A>(
    body: Body<S, A, E>,
    options?: TransactOptions<S> & { readonly id?: undefined },
  ): Outcome<IsAsync, Appended<S, A, E> | Unchanged<A>>;
  transact<A>(
    body: Body<S, A, E>,
    options: TransactOptions<S>,
  ): Outcome<IsAsync, Appended<S, A, E> | Unchanged<A> | Repeated<S, E>>;
}

/** The other methods that every writable store has. */
export interface WriteMethods<S extends Tables, E extends Events> {
  /**
   * Does a dry run: runs a body like `transact`, returns what it would have changed, and rolls it back. `tx.random()`
   * returns the same numbers as in a real transaction with the same `id` and `meta`.
   */
  with<A>(body: Body<S, A, E>, options?: Pick<TransactOptions<S>, 'id' | 'meta'>): DryRun<S, A, E>;
  /**
   * Removes the batches before an offset from history. Batches that an open view or a follower with `hold` still needs
   * are removed later, with the first commit after that reader is closed.
   *
   * A stored log records the offset in the background, so that the batches stay deleted after a restart. It keeps the
   * bytes of those after its second newest snapshot, in case the newest is damaged. To move both snapshots past the
   * offset, commit a transaction and call `saveSnapshot()`, twice. A folder deletes only whole files. While a
   * projection awaits a verification or a build that needs the oldest batches, the call takes effect only when that
   * has succeeded. If the store closes first, nothing is deleted, and `onError` gets `ProjectionStale`.
   *
   * @param before at most `head + 1`, which removes all history
   * @throws `OffsetInFuture` for a larger number, such as a time; `OffsetInvalid`, `LineageChanged`
   */
  compact(before: number | Position): void;
}

/** A store in memory as `memoir/core` creates it. The `Store` of `memoir` has all of this, and more. */
export interface CoreStore<S extends Tables, E extends Events = NoEvents>
  extends CoreReadableStore<S, E, Date>, TransactMethods<S, E, false>, WriteMethods<S, E>, Disposable {
  /**
   * Notifies subscribers once after several transactions. Each transaction is still a batch of its own, and readable at
   * once, but subscribers receive the batches only when `work` returns or throws. A live query then reruns once instead
   * of once per batch.
   *
   * @param work runs transactions, synchronously
   * @throws `NestedTransaction`, `StoreClosed`, and any error of `work`
   */
  together<A>(work: () => A): A;
  /** Ends streams and live queries. The store remains readable; writes throw `StoreClosed`. */
  close(): void;
}

/** The view type of a store, as in `type Db = ViewOf<typeof store>`. */
export type ViewOf<X> =
  X extends PresentReads<infer S, infer _>
    ? View<S>
    : X extends { now(): infer V extends { readonly offset: number } }
      ? V
      : never;
