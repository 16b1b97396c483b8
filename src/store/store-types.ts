import { type Observable } from 'rxjs';
import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { KeyOf, RowOf, Tables } from '../codecs/definitions/table-types.js';
import type { Batch, Change, ChangeKind, Meta } from '../log/batch.js';
import type { Position } from '../log/position.js';
import type { Marker } from '../log/streams/cursor.js';
import type { Holder } from '../projections/history/pins.js';
import type { Equality, Stamped } from '../projections/views/live/maintainer.js';
import type { View } from '../projections/views/view-types.js';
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

/** The batches in which `history` looks for changes. */
export interface HistoryRange {
  /** The first batch. */
  readonly from?: number | Position;
  /** The last batch, inclusive. */
  readonly to?: number | Position;
}

/** The reading side that every store has: its present state, recent states, and changes. */
export interface CoreReadableStore<S extends Tables, E extends Events = NoEvents> {
  /** The id of the log. An offset is valid only together with the lineage it came from. */
  readonly lineage: string;
  /** The offset of the newest batch; 0 if there is none. */
  readonly head: number;
  /** The offset of the oldest batch that can be read synchronously; `head + 1` if there is none. */
  readonly floor: number;
  /**
   * The state at the head. All callers get the same view until the next batch: closing it closes it for all of them,
   * and only the first caller's label counts. For a view of your own, use `asOf(store.head)`, or `read`, which closes
   * it.
   */
  now(options?: { readonly label?: string }): View<S>;
  /**
   * The state after a batch, at a time, or at the position of a page token. If its row versions are no longer in
   * memory, it is synchronously reconstructed from the nearest state; views of nearby offsets are then fast.
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`, `OffsetInvalid`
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
   * using past = store.asOf(1);
   * console.log(past.tasks.get('t1')); // { id: 't1', done: false }
   * ```
   */
  asOf(point: number | Date | Position, options?: { readonly label?: string }): View<S>;
  /** Runs a query on the present state, and closes the view afterwards. */
  read<A>(query: (view: View<S>) => A): A;
  /** One batch of the log. @throws `OffsetCompacted`, `OffsetInFuture` */
  batch(offset: number | Position): Batch<S, E>;
  /**
   * The batch with a transaction id. If the log no longer has it, but the id is still remembered, the batch has no
   * changes and no events.
   */
  batchOf(id: string): Batch<S, E> | undefined;
  /** The batch at the head; undefined if there is none, or if the store was started from a snapshot without it. */
  lastBatch(): Batch<S, E> | undefined;
  /** The net changes between the states after two offsets, forwards or backwards. */
  diff(from: number | Position, to: number | Position): readonly Change<S>[];
  /**
   * The changes of a row, oldest first, each with its batch's time and metadata. A folder finds old ones by its index;
   * elsewhere, every batch is read that is older than the row versions in memory.
   *
   * @param range Default: from `floor` to the head. With `{ from: 1 }`, the result is complete or the call throws.
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`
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
   * console.log(store.history('tasks', 't1').map(({ kind }) => kind)); // [ 'insert', 'update' ]
   * ```
   */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange,
  ): readonly RowChange<RowOf<S[N]>>[];
  /**
   * The batches from an offset on: first from the log, then live, without gaps or duplicates.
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
    options: StreamOptions<S, N, M> & WithMarkers,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  changes<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M>,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>>>;
  /**
   * As `changes`, but as an async iterator, which reads a batch only when you ask for it.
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
   * store.close(); // or the loop would wait for more
   * for await (const { offset } of store.follow({ from: 1 })) console.log(offset); // 1, then 2
   * ```
   */
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options: StreamOptions<S, N, M> & FollowOptions & WithMarkers,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M> & FollowOptions,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>>>;
  /** The present result of a query, and the position from which to follow changes without a gap. */
  snapshotThenFollow<A>(query: (view: View<S>) => A): { readonly value: A; readonly next: Position };
  /**
   * Emits the result of a query, and each new result that differs. A function reruns only when data it read has
   * changed; a query of `memoir/query` is updated from the changed rows.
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
  /** Readers that prevent history from being reclaimed, oldest first. */
  holders(): readonly Holder[];
}

/** What a write returns: its result, or a promise of it where the store waits for its log. */
export type Outcome<IsAsync extends boolean, A> = IsAsync extends true ? Promise<A> : A;

export interface TransactMethods<S extends Tables, E extends Events, IsAsync extends boolean> {
  /**
   * Runs a body as one transaction. Its changes are committed together as one batch, or not at all.
   *
   * With a durable log, it returns a promise, which resolves once the log has the batch, or rejects with the error. The
   * body runs immediately, on a state that includes all earlier transactions; only later transactions see its changes
   * before they are in the log. Promises settle in the order of the calls.
   *
   * @param body reads and writes through `tx`, synchronously; if it throws, everything is rolled back, and the caller
   *   gets the error
   * @throws `Conflict`, `NestedTransaction`, `AsyncBody`, `HistoryFull`, `MetaInvalid`, `StoreClosed`, and any error of
   *   the body. With a durable log: `PendingFull`; `LogRefused` if the batch is certainly not in the log,
   *   `OutcomeUnknown` with its `id` if that is unknown, `Aborted` if an earlier transaction failed in one of these
   *   ways. After the last three, the store is read-only until it is opened again.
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
   * Runs a body like `transact`, returns what the transaction would have changed, and rolls it back. `tx.random()`
   * returns the same numbers as in a transaction with the same `id` and `meta`.
   */
  with<A>(body: Body<S, A, E>, options?: Pick<TransactOptions<S>, 'id' | 'meta'>): DryRun<S, A, E>;
  /**
   * Drops the batches before an offset. Those that an open view or a holding follower needs are dropped with the first
   * batch after it is closed.
   */
  compact(before: number | Position): void;
}

/** A store in memory as `memoir/core` creates it. The `Store` of `memoir` has all of this, and more. */
export interface CoreStore<S extends Tables, E extends Events = NoEvents>
  extends CoreReadableStore<S, E>, TransactMethods<S, E, false>, WriteMethods<S, E>, Disposable {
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
export type ViewOf<X> = X extends CoreReadableStore<infer S, infer _> ? View<S> : never;
