import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Batch, Change } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Abort } from '../../platform/abort.js';
import type { View } from '../../projections/views/view-types.js';
import type { HistoryRange, RowChange } from '../../store/store-types.js';

/** The batches to step through. If `from` is after `to`, they come newest first. */
export interface StepsRange {
  /** The first batch. Default: the oldest of those that `keep` allows in memory. */
  readonly from?: number | Position;
  /** The last batch, inclusive. Default: the newest one at the time of the call. */
  readonly to?: number | Position;
}

/** A batch, and a view of the state after it, which is closed when the loop goes on. */
export interface Step<S extends Tables, E extends Events = NoEvents> {
  readonly batch: Batch<S, E>;
  readonly view: View<S>;
}

/** The first state for which a condition holds. */
export interface FirstState<S extends Tables, E extends Events = NoEvents> {
  readonly offset: number;
  /**
   * The batch that made the condition true; undefined if it held already in the first state that was searched, so that
   * it may have held before.
   */
  readonly batch: Batch<S, E> | undefined;
}

/** Options of the methods that read the past in time slices. */
export interface ReadOptions {
  /** Ends the read, which then rejects with `WaitAborted`. */
  readonly signal?: Abort;
}

/** Reads of the whole retained history. */
export interface PastMethods<S extends Tables, E extends Events> {
  /**
   * The offset of the oldest batch that is retained; 1 if no history was deleted. It is below `floor` only in logs that
   * processes share, whose older batches are read by `follow` and by the methods whose names end with `Async`.
   */
  readonly retainedFrom: number;
  /** The offset of the newest erasure; 0 if there is none. A copy of an earlier state may hold erased values. */
  readonly lastErasure: number;
  /**
   * As `asOf`, but rebuilds an old state in time slices, while the store remains in use.
   * @throws (rejects) as `asOf`, and `WaitAborted`
   */
  asOfAsync(point: number | Date | Position, options?: { readonly label?: string } & ReadOptions): Promise<View<S>>;
  /** As `diff`, in time slices. */
  diffAsync(from: number | Position, to: number | Position, options?: ReadOptions): Promise<readonly Change<S>[]>;
  /**
   * Steps through history: `for (const { batch, view } of store.steps({ from, to }))`, oldest first, or newest first if
   * `from` is after `to`. Each view is closed when the loop goes on. A step takes time in proportion to its batch, not
   * to the state; only the first one beyond the row versions in memory reconstructs a state, as `asOf` does.
   * @throws `OffsetCompacted`, also while stepping if retention overtakes it, `OffsetInFuture`, `LineageChanged`
   */
  steps(range?: StepsRange): Iterable<Step<S, E>>;
  /** As `steps`, in time slices, for `for await`. Without `from`, it begins at `retainedFrom`. */
  stepsAsync(range?: StepsRange & ReadOptions): AsyncIterable<Step<S, E>>;
  /**
   * Finds the first state for which a condition holds, such as `(db) => db.users.has('u1')`. It reads every batch from
   * there on, but evaluates the condition again only if a batch has changed something that it read.
   *
   * @param condition a query; any truthy result counts. It can read only its own view.
   * @param options `from`: the first state to search. Default: that before the batches which `keep` allows in memory
   * @returns undefined if it holds for no state up to the head
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`, `LazyResult`, `UntrackedRead`
   */
  firstWhere(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Position },
  ): FirstState<S, E> | undefined;
  /** As `firstWhere`, in time slices. Without `from`, it begins before `retainedFrom`. */
  firstWhereAsync(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Position } & ReadOptions,
  ): Promise<FirstState<S, E> | undefined>;
  /** As `history`, in time slices. Without `from`, it begins at `retainedFrom`. */
  historyAsync<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange & ReadOptions,
  ): Promise<readonly RowChange<RowOf<S[N]>>[]>;
}
