import type { ConsumeMethod } from '../../features/consumers/consumer-types.js';
import type { StreamMethods } from '../../features/events/stream-methods.js';
import type { Keep } from '../../log/retention-options.js';
import type { Projection } from '../../features/derived-tables/definition/projection-types.js';
import type { VerifiedSnapshot } from '../../features/snapshots/verified-snapshot.js';
import type { Abort } from '../../platform/abort.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Policy } from '../../features/consumers/backpressure.js';
import type { Position } from '../../log/position.js';
import type { Snapshot } from '../../features/snapshots/snapshot.js';
import type { Parked } from '../../features/derived-tables/build/parked-batches.js';
import type { StoreStats } from '../../features/statistics/stats.js';
import type { PastMethods } from '../../features/past-states/past-types.js';
import type { CoreReadableStore } from '../../store/store-types.js';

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
export interface ReadableStore<S extends Tables, E extends Events = NoEvents>
  extends CoreReadableStore<S, E>, PastMethods<S, E>, StreamMethods<E>, ConsumeMethod<S, E, Policy> {
  /** Resolves once a batch has been appended and delivered to subscribers. @throws `WaitAborted`, `StoreClosed` */
  waitFor(offset: number | Position, options?: { readonly signal?: Abort }): Promise<void>;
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
