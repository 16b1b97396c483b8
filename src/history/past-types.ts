import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { KeyOf, RowOf, Tables } from '../codecs/definitions/table-types.js';
import type { Batch, Change } from '../log/batch.js';
import type { Position } from '../log/position.js';
import type { Abort } from '../platform/async/abort.js';
import type { View } from '../engine/views/view-types.js';
import type { DiffOptions, HistoryRange, Outcome, RowChange } from '../core/store-types.js';

/** The batches to step through. If `from` is after `to`, they come newest first. */
export interface StepsRange<Time = never> {
  /** The offset of the first batch. Default: 1, which throws `OffsetCompacted` if that batch is gone. */
  readonly from?: number | Time | Position;
  /** The offset of the last batch, inclusive. Default: the head at the time of the call. */
  readonly to?: number | Time | Position;
}

/** One item of `store.steps`: a batch, and a view of the state after it. The next iteration closes the view. */
export interface Step<S extends Tables, E extends Events = NoEvents> {
  readonly batch: Batch<S, E>;
  readonly view: View<S>;
}

/** The result of `firstWhere`: the first state in which the condition is true. */
export interface FirstState<S extends Tables, E extends Events = NoEvents> {
  readonly offset: number;
  /**
   * The batch that made the condition true. Undefined if the condition was already true in the first state searched, in
   * which case it may have become true earlier.
   */
  readonly batch: Batch<S, E> | undefined;
}

/** Options of an asynchronous read of the past. */
export interface ReadOptions {
  /** Ends the read, which then rejects with `WaitAborted`. */
  readonly signal?: Abort;
}

/** Without a signal, a store in memory answers immediately. */
interface NoSignal {
  readonly signal?: never;
}

/** The result of a read that may have a signal. It is a promise whenever there is one. */
type Awaitable<IsAsync extends boolean, A> = Outcome<IsAsync, A> | Promise<A>;

type Iteration<IsAsync extends boolean, A> = IsAsync extends true ? AsyncIterable<A> : Iterable<A>;

/**
 * The reads of the past. A store in memory answers immediately. A store that may have to read a log returns a promise
 * or an async iterable, also if it has the batches in memory: that is a store of `openStore`, a tenant, a node, a fork
 * and a background projection. So `await` and `for await` work on both kinds. If the result were a promise only when
 * the batches have left memory, code that forgets to await would pass its tests on a short log, and fail later.
 *
 * An asynchronous read works in time slices, and rejects with the errors that are listed as thrown; `steps` may
 * also throw them when you call it. If you pass a `signal`, a store in memory reads asynchronously too, so that a long
 * search does not block the event loop. `batch` and `batchOf` read one batch, and take no signal.
 *
 * @typeParam IsAsync true for a store that may have to read a log; `boolean` for a store of either kind
 */
export interface PastMethods<S extends Tables, E extends Events, Time, IsAsync extends boolean> {
  /** The offset of the latest erasure; 0 if there is none. Copies of earlier states may contain erased values. */
  readonly lastErasure: number;
  /**
   * Opens a view of a past state: after the batch at an offset, at a Date, or at the position of a page token. If the
   * state is not in memory as row versions, the call loads all tables as they were. `readAt` loads only what it reads.
   *
   * Use `asOf` to hold one state across many queries, or across an `await`. Close the view with `using` or `close()`.
   * Loading all tables takes about as long as opening the store.
   *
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
   * using past = store.asOf(1); // on a stored log: await store.asOf(1)
   * console.log(past.tasks.get('t1')); // { id: 't1', done: false }
   * ```
   */
  asOf(point: number | Date | Position, options?: { readonly label?: string } & NoSignal): Outcome<IsAsync, View<S>>;
  /** With a `signal`, every store opens the view asynchronously. */
  asOf(
    point: number | Date | Position,
    options: { readonly label?: string } & ReadOptions,
  ): Awaitable<IsAsync, View<S>>;
  /**
   * Returns the batch at an offset.
   *
   * @throws `OffsetCompacted`, `OffsetInFuture`
   */
  batch(offset: number | Position): Outcome<IsAsync, Batch<S, E>>;
  /**
   * Returns the batch of the transaction with this id, or undefined if the id is unknown. If the log has removed the
   * batch but the store still remembers the id, the returned batch has no changes and no events.
   */
  batchOf(id: string): Outcome<IsAsync, Batch<S, E> | undefined>;
  /**
   * Returns the net change of each row between the states at two offsets or times. `from` may be later than `to`.
   *
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`, `OffsetInvalid`; `HistoryFull` if the result does
   *   not fit into the heap; `ProjectionStale` if a projection's table is not known in both states: leave it out of
   *   `tables`
   */
  diff(
    from: number | Time | Position,
    to: number | Time | Position,
    options?: DiffOptions<keyof S & string> & NoSignal,
  ): Outcome<IsAsync, readonly Change<S>[]>;
  /** With a `signal`, every store compares the states asynchronously. */
  diff(
    from: number | Time | Position,
    to: number | Time | Position,
    options: DiffOptions<keyof S & string> & ReadOptions,
  ): Awaitable<IsAsync, readonly Change<S>[]>;
  /**
   * Returns the changes of one row, oldest first, each with its batch's time and metadata. For changes older than the
   * row versions in memory, a stored log uses its index; a store in memory reads every older batch.
   *
   * @param range Default: from the first batch to the head. The result is complete, or the call throws: for only the
   *   batches that the store still has, pass `{ from: store.retainedFrom }`.
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`; `HistoryFull` if the result does not fit into the
   *   heap: read it in pages, with `from` and `to`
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
   * const changes = store.history('tasks', 't1'); // on a stored log: await store.history('tasks', 't1')
   * console.log(changes.map(({ kind }) => kind)); // [ 'insert', 'update' ]
   * ```
   */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange<Time> & NoSignal,
  ): Outcome<IsAsync, readonly RowChange<RowOf<S[N]>>[]>;
  /** With a `signal`, every store reads the changes asynchronously. */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range: HistoryRange<Time> & ReadOptions,
  ): Awaitable<IsAsync, readonly RowChange<RowOf<S[N]>>[]>;
  /**
   * Iterates over batches, each with a view of the state after it: `for await (const { batch, view } of
   * store.steps())`. The order is oldest first, or newest first if `from` is after `to`. Each iteration closes the
   * previous view. The cost of a step depends on the size of its batch, not of the state; only the first step outside
   * the row versions in memory loads a state, as `asOf` does.
   *
   * @throws `OffsetCompacted`, also during iteration if retention removes the next batch; `OffsetInFuture`,
   *   `LineageChanged`
   */
  steps(range?: StepsRange<Time> & NoSignal): Iteration<IsAsync, Step<S, E>>;
  /** With a `signal`, every store returns an async iterable. */
  steps(range: StepsRange<Time> & ReadOptions): Iteration<IsAsync | true, Step<S, E>>;
  /**
   * Searches history for the first state in which a condition is true, such as `(db) => db.users.has('u1')`. It reads
   * every batch from `from` on, but re-evaluates the condition only after batches that changed data the condition read.
   * Searching a large log can take minutes, so pass `from` if you know roughly when the condition became true.
   *
   * @param condition a query without side effects that reads only the view passed to it; any truthy result counts
   * @param options `from`: the first state to search. Default: the empty state before the first batch. To search only
   *   what the store still has, pass `store.retainedFrom - 1`.
   * @returns the offset and its batch; undefined if the condition is false in every state up to the head
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`, `LazyResult`, `UntrackedRead`
   */
  firstWhere(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Time | Position } & NoSignal,
  ): Outcome<IsAsync, FirstState<S, E> | undefined>;
  /** With a `signal`, every store searches asynchronously. */
  firstWhere(
    condition: (view: View<S>) => unknown,
    options: { readonly from?: number | Time | Position } & ReadOptions,
  ): Awaitable<IsAsync, FirstState<S, E> | undefined>;
}
