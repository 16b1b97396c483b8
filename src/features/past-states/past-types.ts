import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Batch, Change } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Abort } from '../../platform/async/abort.js';
import type { View } from '../../engine/views/view-types.js';
import type { DiffOptions, HistoryRange, RowChange } from '../../core/store-types.js';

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

/** Options of the asynchronous methods that read history, such as `asOfAsync`. */
export interface ReadOptions {
  /** Ends the read, which then rejects with `WaitAborted`. */
  readonly signal?: Abort;
}

/** Reads of the whole retained history. */
export interface PastMethods<S extends Tables, E extends Events, Time = never> {
  /**
   * The offset of the oldest retained batch; 1 if no history was deleted. It is lower than `floor` only with a shared
   * log, whose older batches can be read only by `follow` and by the methods whose names end in `Async`. If another
   * process deletes batches, it moves only when a read finds them gone.
   */
  readonly retainedFrom: number;
  /** The offset of the latest erasure; 0 if there is none. Copies of earlier states may contain erased values. */
  readonly lastErasure: number;
  /**
   * Like `asOf`, but reconstructs an old state in time slices, so that it does not block the event loop.
   *
   * @throws (rejects) the errors of `asOf`, and `WaitAborted`
   */
  asOfAsync(point: number | Date | Position, options?: { readonly label?: string } & ReadOptions): Promise<View<S>>;
  /** Like `diff`, but works in time slices, so that it does not block the event loop. */
  diffAsync(
    from: number | Time | Position,
    to: number | Time | Position,
    options?: DiffOptions<keyof S & string> & ReadOptions,
  ): Promise<readonly Change<S>[]>;
  /**
   * Iterates over batches, each with a view of the state after it: `for (const { batch, view } of store.steps())`. The
   * order is oldest first, or newest first if `from` is after `to`. Each iteration closes the previous view. The cost
   * of a step depends on the size of its batch, not of the state; only the first step outside the row versions in
   * memory reconstructs a state, as `asOf` does.
   *
   * @throws `OffsetCompacted`, also during iteration if retention removes the next batch; `OffsetInFuture`,
   *   `LineageChanged`
   */
  steps(range?: StepsRange<Time>): Iterable<Step<S, E>>;
  /** Like `steps`, but for `for await`, and without blocking the event loop. `from` defaults to `retainedFrom`. */
  stepsAsync(range?: StepsRange<Time> & ReadOptions): AsyncIterable<Step<S, E>>;
  /**
   * Searches history for the first state in which a condition is true, such as `(db) => db.users.has('u1')`. It reads
   * every batch from `from` on, but re-evaluates the condition only after batches that changed data the condition read.
   *
   * @param condition a query that reads only the view passed to it; any truthy result counts as true
   * @param options `from`: the first state to search. Default: the empty state before the first batch. To search only
   *   what the store still has, pass `store.floor - 1`.
   * @returns the offset and its batch; undefined if the condition is false in every state up to the head
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`, `LazyResult`, `UntrackedRead`
   */
  firstWhere(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Time | Position },
  ): FirstState<S, E> | undefined;
  /**
   * Like `firstWhere`, but does not block the event loop. By default, it starts at the state before `retainedFrom`.
   *
   * Like the query of `readAt`, the condition must have no side effects. Searching a large log can take minutes, so
   * pass `from` if you know roughly when it happened.
   */
  firstWhereAsync(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Time | Position } & ReadOptions,
  ): Promise<FirstState<S, E> | undefined>;
  /** Like `history`, but does not block the event loop. `from` defaults to `retainedFrom`. */
  historyAsync<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange<Time> & ReadOptions,
  ): Promise<readonly RowChange<RowOf<S[N]>>[]>;
}
