import type { Keep } from '../../log/retention-options.js';
import type { Projection } from '../../features/projections/definition/projection-types.js';
import type { VerifiedSnapshot } from '../../features/snapshots/verified-snapshot.js';
import type { Observable } from 'rxjs';
import type { MemoirError } from '../../platform/errors.js';
import type { KeyOf, RowOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Batch, Change, ChangeKind, Meta } from '../../log/batch.js';
import type { EventStream } from '../../features/events/event-stream.js';
import type { Consumption } from '../../features/consumers/consumer.js';
import type { Marker } from '../../log/streams/cursor.js';
import type { Policy } from '../../features/consumers/backpressure.js';
import type { Position } from '../../log/position.js';
import type { Abort } from '../../platform/abort.js';
import type { Holder } from '../../projections/history/pins.js';
import type { Snapshot } from '../../features/snapshots/snapshot.js';
import type { Equality, Stamped } from '../../projections/queries/live/maintainer.js';
import type { Parked } from '../../features/projections/build/parked-batches.js';
import type { StoreStats } from '../../features/statistics/stats.js';
import type { View } from '../../projections/queries/view-types.js';
import type { FirstState, Step, StepsRange } from '../../features/past-states/steps-types.js';
import type {
  Consumed,
  ConsumeOptions,
  FollowOptions,
  StreamOptions,
  WithMarkers,
} from '../../store/stream-options.js';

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

/** Options of the methods that read the past in time slices. */
export interface ReadOptions {
  /** Ends the read, which then rejects with `WaitAborted`. */
  readonly signal?: Abort;
}

/** Options of `project`. */
export interface ProjectOptions {
  /** A snapshot of the projection to continue from, from `readSnapshot`. Default: it is built as its `from` says. */
  readonly snapshot?: VerifiedSnapshot;
  /** Batches folded per turn of the event loop. Default: 256. */
  readonly batches?: number;
  /** How much history the projection keeps. Default: as much as the store. */
  readonly keep?: Keep;
  /**
   * Prevents the store from reclaiming batches that the projection has yet to fold. Default: false, and then it does so
   * only until it has caught up with the store.
   */
  readonly hold?: boolean;
  /**
   * Retries of a failed fold (default: 3), and the delay before the first one (default: 100 ms). The delay doubles each
   * time, up to a minute.
   */
  readonly retry?: { readonly times?: number; readonly firstMs?: number };
  /** Batches that may fail and be skipped. The projection fails on the next one after these. Default: 1000. */
  readonly parkedMax?: number;
}

/**
 * A projection that follows a store at its own pace. It is a read-only store with the projection's tables and the
 * tables that it follows, in the state after the last batch that it has folded. Its offsets are those of the followed
 * store.
 */
export interface ProjectedStore<S extends Tables> extends ReadableStore<S>, Disposable {
  /** The number of batches that it has yet to fold. */
  readonly lag: number;
  /**
   * The batches that it skipped because the fold failed, also after all retries. Its snapshots record their offsets.
   */
  readonly parked: readonly Parked[];
  /** Why it stopped following, for example because the store dropped batches too early. It remains readable. */
  readonly failure: MemoirError | undefined;
  /**
   * Returns to the state before a batch, and folds all batches from there again. Batches that were parked earlier
   * remain parked. If the batch itself was parked and the state before it is gone, the projection is rebuilt. Streams
   * with markers get `reset`, and live queries run again.
   *
   * @param offset the first batch to fold again, for example a parked one
   * @param next the projection with corrected folds
   * @throws (rejects) `OffsetCompacted` if the state before the batch, or a batch from it on, is gone; `OffsetInvalid`,
   *   `OffsetInFuture`; `StoreClosed` if the projection has stopped; `DefinitionInvalid` if `next` has other tables
   */
  replay(offset: number, next?: Projection): Promise<void>;
  /** Stops following. The last state remains readable. */
  close(): void;
}

/** The reading side of a store: its present state, past states, and changes. */
export interface ReadableStore<S extends Tables, E extends Events = NoEvents> {
  /** The id of the log. An offset is valid only together with the lineage it came from. */
  readonly lineage: string;
  /** The offset of the newest batch; 0 if there is none. */
  readonly head: number;
  /** The offset of the oldest batch that can be read synchronously; `head + 1` if there is none. */
  readonly floor: number;
  /**
   * The offset of the oldest batch that is retained; 1 if no history was deleted. It is below `floor` only in logs that
   * processes share, whose older batches are read by `follow` and by the methods whose names end with `Async`.
   */
  readonly retainedFrom: number;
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
   */
  asOf(point: number | Date | Position, options?: { readonly label?: string }): View<S>;
  /**
   * As `asOf`, but rebuilds an old state in time slices, while the store remains in use.
   * @throws (rejects) as `asOf`, and `WaitAborted`
   */
  asOfAsync(point: number | Date | Position, options?: { readonly label?: string } & ReadOptions): Promise<View<S>>;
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
  /**
   * The changes of a row, oldest first, each with its batch's time and metadata. A folder finds old ones by its index;
   * elsewhere, every batch is read that is older than the row versions in memory.
   *
   * @param range Default: from `floor` to the head. With `{ from: 1 }`, the result is complete or the call throws.
   * @throws `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`
   */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange,
  ): readonly RowChange<RowOf<S[N]>>[];
  /** As `history`, in time slices. Without `from`, it begins at `retainedFrom`. */
  historyAsync<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    range?: HistoryRange & ReadOptions,
  ): Promise<readonly RowChange<RowOf<S[N]>>[]>;
  /** The batches from an offset on: first from the log, then live, without gaps or duplicates. */
  changes<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options: StreamOptions<S, N, M> & WithMarkers,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  changes<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M>,
  ): Observable<Batch<Pick<S, N>, Pick<E, M>>>;
  /** As `changes`, but as an async iterator, which reads a batch only when you ask for it. */
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options: StreamOptions<S, N, M> & FollowOptions & WithMarkers,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>> | Marker>;
  follow<N extends keyof S & string = keyof S & string, M extends keyof E & string = keyof E & string>(
    options?: StreamOptions<S, N, M> & FollowOptions,
  ): AsyncIterableIterator<Batch<Pick<S, N>, Pick<E, M>>>;
  /**
   * Calls a handler with one batch at a time, and waits for its promise before the next. The policy says what happens
   * to batches that arrive in the meantime. If the handler throws or rejects, the consumer ends, and `onError` gets the
   * error.
   */
  consume<N extends keyof S & string, const P extends Policy, M extends boolean = false>(
    handler: (item: Consumed<Pick<S, N>, E, P, M>) => unknown,
    options: ConsumeOptions<S, N, keyof E & string, P, M>,
  ): Consumption;
  /** The present result of a query, and the position from which to follow changes without a gap. */
  snapshotThenFollow<A>(query: (view: View<S>) => A): { readonly value: A; readonly next: Position };
  /**
   * Emits the result of a query, and each new result that differs. The query reruns only when data it read has changed.
   */
  live<A>(
    query: (view: View<S>) => A,
    options: { readonly stamped: true; readonly equal?: Equality<A>; readonly label?: string },
  ): Observable<Stamped<A>>;
  live<A>(
    query: (view: View<S>) => A,
    options?: { readonly equal?: Equality<A>; readonly label?: string },
  ): Observable<A>;
  /** The events of a stream whose batches are still in the log. @throws `OptionInvalid` */
  stream(name: string): EventStream<E>;
  /** As `stream`, with the events that a shared log has beyond `floor`. To find them, it reads all its batches. */
  streamAsync(name: string, options?: ReadOptions): Promise<EventStream<E>>;
  /** Resolves once a batch has been appended and delivered to subscribers. @throws `WaitAborted`, `StoreClosed` */
  waitFor(offset: number | Position, options?: { readonly signal?: Abort }): Promise<void>;
  /** Readers that prevent history from being reclaimed, oldest first. */
  holders(): readonly Holder[];
  /**
   * Sizes, memory use, and the lag of each subscriber. It is cheap enough to poll: the cost depends only on the number
   * of tables, indexes, pins and subscribers.
   */
  stats(): StoreStats<S>;
  /**
   * A snapshot of the present state, which is encoded in time slices while the store remains in use. Taking it is free,
   * but it pins history until it is encoded or closed.
   */
  snapshot(options?: { readonly label?: string }): Snapshot;
  /**
   * A hash of the state, as 32 hexadecimal digits: equal for equal states on any machine, and equal to that of a
   * snapshot at the same offset. Needs `stateHash: true`. Available for the batches in memory that this process has
   * applied.
   * @throws `OptionInvalid` if the store keeps no hash, `OffsetCompacted`, `OffsetInFuture`, `LineageChanged`
   */
  stateHash(offset?: number | Position): string;
  /**
   * Checks the store's internal structures against each other, and folds its projections again to compare their
   * tables. It takes time linear in the rows and the retained batches.
   * @throws `Defect`, with the reason `ProjectionDiffers` for a projection; `ProjectionFailed` if a fold throws
   */
  check(): void;
  /**
   * Starts a projection that follows this store at its own pace, outside its transactions, with tables of its own.
   *
   * @param projection created by `projection`; it may read and follow any of the store's tables
   * @returns (a promise of) the projection as a read-only store, once its initial state is built
   * @throws (rejects) `DefinitionInvalid`; `OffsetCompacted` if batches that it is built from are gone;
   *   `ProjectionStale` for a snapshot of another version, `LineageChanged` for one of another log, `OffsetInFuture`
   *   for one that is ahead; `WaitAborted` if the store is restored in the meantime
   */
  project<O extends Tables, P extends Tables>(
    projection: Projection<O, P>,
    options?: ProjectOptions,
  ): Promise<ProjectedStore<O & P>>;
}
