import type { IndexesOf, Tables } from '../../codecs/definitions/table-types.js';
import type { Log } from '../../log/log.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { DurationStats } from '../../platform/collections/duration-histogram.js';
import type { Subscriber, Subscribers } from '../../log/streams/subscribers.js';
import type { ConsumerStats } from '../../changes/consumers/consumer-types.js';
import { memoryStats, type MemoryStats } from '../../history/memory-budget/memory-estimate.js';
import type { Quotas, QuotaStats } from '../../constraints/quotas/quotas.js';
import type { LiveQueries } from '../../engine/views/live/live-queries.js';
import type { Holder } from '../../engine/history/pins.js';
import type { Retention } from '../../engine/history/retention.js';
import type { StateReconstruction } from '../../history/state-reconstruction.js';
import type { EffectStats, OutboxReader } from '../../changes/effects/outbox-reader.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { RebuildStats, RebuildStatus } from '../../projections/rebuild-status.js';
import { subscriptionStats } from '../../changes/subscriptions/subscription-status.js';
import type { SubscriptionStats } from '../../changes/subscriptions/subscription-types.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { WriteMetrics } from './write-metrics.js';
import { timerStats, type TimerStatsParts } from '../../commands/timers/timer-stats.js';
import { timerTableIn } from '../../commands/timers/timer-table.js';
import type { TimerStats } from '../../commands/timers/timer-types.js';

/** A reader that pins history, with `ageMs`, the time since it was opened. */
export interface PinStats extends Holder {
  readonly ageMs: number;
}

/** The size of an index. */
export interface IndexStats {
  /**
   * The number of index entries, including those of the running transaction and of batches that are not durable yet.
   */
  readonly entries: number;
  /** Bytes of the tree and the hash table of the newest state; the size of separately stored keys is estimated. */
  readonly bytes: number;
  /** The number of removed entries that are kept for views of older states. */
  readonly past: number;
  /** Bytes of the `past` entries: an estimated 128 per indexed entry, plus the capacity of the buffer for new ones. */
  readonly pastBytes: number;
}

/** The size of a table. */
export interface TableStats<I extends string = string> {
  /** Rows at the head. */
  readonly rows: number;
  /**
   * The number of old row versions kept for views of older states, including versions that mark a row as absent. Those
   * that nothing needs are freed gradually, with each transaction and while the event loop is idle.
   */
  readonly past: number;
  /** Bytes of the structures that locate and version rows. The rows themselves are objects, which are not measured. */
  readonly bytes: number;
  readonly indexes: Readonly<Record<I | 'primaryKey', IndexStats>>;
}

/** Counts and sizes of a store, as plain data; see `store.stats()`. */
export interface StoreStats<S extends Tables = Tables> {
  /** The same as `store.head`. */
  readonly head: number;
  /** The same as `store.retainedFrom`. */
  readonly retainedFrom: number;
  readonly tables: { readonly [N in keyof S & string]: TableStats<keyof IndexesOf<S[N]> & string> };
  /** The limits of the store and its tables, and how much of each is used. */
  readonly limits: readonly QuotaStats[];
  /** The batches in memory. Bytes are estimated from their rows: strings by their length, other values 8. */
  readonly log: { readonly batches: number; readonly bytes: number };
  /** The state and the history in memory, and the limit of the process. Every store of memoir has it. */
  readonly memory?: MemoryStats;
  /** Absent if the store retains only what is in memory. */
  readonly stored?: StoredLogStats;
  readonly history: HistoryStats;
  /** Readers that prevent history from being reclaimed, oldest first. */
  readonly pins: readonly PinStats[];
  /** Bytes of batches that are kept only for `pins`. Above `pinnedBytesMax`, writes fail with `HistoryFull`. */
  readonly pinnedBytes: number;
  /** Change streams, consumers, live queries and projections, each with its `lag` in batches. */
  readonly subscribers: readonly Subscriber[];
  /** What each named consumer has yet to acknowledge. Absent if there is none, and in a read-only store. */
  readonly consumers?: readonly ConsumerStats[];
  /** The subscriptions that have failed, or are in a load. Absent if there is none. */
  readonly subscriptions?: readonly SubscriptionStats[];
  /** Indexes that are being built. */
  readonly builds: readonly BuildStats[];
  /** Projections that cannot be read until they are rebuilt or verified. Absent if there is none. */
  readonly rebuilds?: readonly RebuildStats[];
  readonly effects: readonly EffectStats[];
  /** Absent until the first timer is set. */
  readonly timers?: TimerStats;
  readonly writes: WriteStats;
  /** The number of live queries with subscribers, and how often live queries have run since the store was opened. */
  readonly liveQueries: { readonly open: number; readonly runs: number };
}

/** How much history a durable log retains in its storage. */
export interface StoredLogStats {
  /** The offset of the oldest retained batch, the same as `store.retainedFrom`. */
  readonly from: number;
  /** The size of the stored batches, in bytes. Only with `fileLog`. */
  readonly bytes?: number;
  /** The free and total space of the disk, in bytes, as of the last MiB written. Only for the writer of a `fileLog`. */
  readonly disk?: { readonly free: number; readonly total: number };
}

/** What a store has written since it was opened. Batches that it got from other processes do not count. */
export interface WriteStats {
  readonly batches: number;
  readonly changes: number;
  /** Bytes written to the log. For a store in memory, an estimate, computed like `StoreStats.log.bytes`. */
  readonly bytes: number;
  /** Bytes waiting to be written to the log. Above `pendingBytesMax`, transactions fail with `PendingFull`. */
  readonly pendingBytes: number;
  /** The number of failed transactions, by error code. Errors thrown by your own code are counted under `other`. */
  readonly refused: Readonly<Record<string, number>>;
  /**
   * The durations of transactions, from the call of `transact` until the batch was in the log. A store in memory
   * samples one transaction in 127, because reading the clock would add about 10% to each.
   */
  readonly durations: DurationStats;
  /** How long the log took to make batches durable. Absent for a log in memory. */
  readonly syncs?: DurationStats;
}

/** How past states are held in memory; see {@link HistoryOptions}. */
export interface HistoryStats {
  /** The oldest offset whose state is in memory as row versions. Older states are reconstructed on demand. */
  readonly from: number;
  /** The number of checkpoints: states stored as bytes. */
  readonly checkpoints: number;
  readonly checkpointBytes: number;
  /** The number of whole past states that are cached. Each can be as large as the tables. */
  readonly made: number;
}

/** The progress of `addIndex`: it has processed `done` of the table's `of` row slots. */
export interface BuildStats {
  readonly table: string;
  readonly index: string;
  readonly done: number;
  readonly of: number;
}

export interface StatsParts extends TimerStatsParts {
  readonly metadata: { readonly headBytes: number };
  readonly log: Log;
  readonly retained: RetainedLog;
  readonly retention: Retention;
  readonly reconstruction: {
    readonly tables: { readonly stateCount: number };
    readonly checkpoints: Pick<StateReconstruction['checkpoints'], 'all' | 'bytes'>;
  };
  readonly subscribers: Subscribers;
  readonly quotas: Pick<Quotas, 'stats'>;
  readonly outbox?: OutboxReader | undefined;
  readonly committer: Pick<Committer, 'counts' | 'pendingBytes'>;
  readonly writes: WriteMetrics;
  readonly rebuilds: Pick<RebuildStatus, 'stats'>;
  readonly liveQueries: Pick<LiveQueries, 'size' | 'runs'>;
}

/** Collects counts that the parts maintain anyway. It reads only a sample of the rows. */
export function statsOf(parts: StatsParts): StoreStats {
  const { engine, log, retention, reconstruction, subscribers, liveQueries, outbox } = parts;
  const { head } = log;
  const { retainedFrom, archive } = parts.retained;
  const version = retention.versions.at(head);
  const timers = timerStats(parts);
  const rebuilds = parts.rebuilds.stats();
  const subscriptions = subscriptionStats(parts);
  const unused = timers === undefined ? timerTableIn(engine.tables) : undefined;
  const tables = [...engine.tables.values()].filter((table) => table !== unused);
  return {
    head,
    retainedFrom,
    tables: Object.fromEntries(tables.map((table) => [table.name, tableStats(table, version)])),
    limits: parts.quotas.stats(),
    log: { batches: head - log.floor + 1, bytes: retention.versions.bytesBetween(log.floor - 1, head) },
    memory: memoryStats(parts),
    ...(archive && { stored: { from: retainedFrom, ...archive.sizes } }),
    history: {
      from: Math.max(retention.oldestInMemory, retention.oldestState),
      checkpoints: reconstruction.checkpoints.all.length,
      checkpointBytes: reconstruction.checkpoints.bytes,
      made: reconstruction.tables.stateCount,
    },
    pins: pinStats(parts),
    pinnedBytes: retention.pinnedBytes,
    subscribers: subscribers.list(head),
    ...(subscriptions.length > 0 && { subscriptions }),
    builds: [...engine.tables.values()].flatMap(buildStats),
    ...(rebuilds.length > 0 && { rebuilds }),
    effects: outbox?.stats() ?? [],
    ...(timers && { timers }),
    writes: writeStats(parts),
    liveQueries: { open: liveQueries.size, runs: liveQueries.runs },
  };
}

function pinStats({ retention, settings }: StatsParts): readonly PinStats[] {
  const now = settings.clock();
  return retention.holders().map((holder) => ({ ...holder, ageMs: Math.max(0, now - holder.since) }));
}

function writeStats({ committer, writes }: StatsParts): WriteStats {
  const { refused, durations, syncs } = writes;
  const { batches, changes, bytes } = committer.counts;
  return {
    batches,
    changes,
    bytes,
    pendingBytes: committer.pendingBytes,
    refused: Object.fromEntries(refused),
    durations: durations.stats(),
    ...(syncs && { syncs: syncs.stats() }),
  };
}

function buildStats({ name, registry }: TableState): readonly BuildStats[] {
  const builds = registry.builds.filter(({ isConstraint }) => !isConstraint);
  return builds.map(({ plan, progress }) => ({ table: name, index: plan.name, ...progress }));
}

function tableStats(table: TableState, version: number): TableStats {
  const indexes = table.indexes.map((index) => [index.plan.name, indexStats(index)] as const);
  return {
    rows: table.rowCountAt(version),
    past: table.retainedVersions,
    bytes: table.bytes,
    indexes: Object.fromEntries(indexes),
  };
}

function indexStats({ tree, history, bytes }: TableIndex): IndexStats {
  return { entries: tree.size, bytes, past: history.size, pastBytes: history.bytes };
}
