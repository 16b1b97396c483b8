import type { PersonalFields } from '../../features/events/personal-fields.js';
import type { Meta } from '../../log/batch.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { Migrate } from '../../codecs/evolution/current-schema.js';
import type { Quota, Tables } from '../../codecs/definitions/table-types.js';
import type { CodecEvents, Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { Batch } from '../../log/batch.js';
import type { Keep } from '../../log/retention-options.js';
import type { HistoryOptions } from '../../projections/history/retention.js';
import type { ReadSnapshotOptions, VerifiedSnapshot } from '../../features/snapshots/verified-snapshot.js';
import type { Projection } from '../../features/derived-tables/definition/projection-types.js';
import type { Effects } from '../../features/effects/effect-types.js';
import type { CoreOptions } from '../../store/store-options.js';
import type { Upgrade } from '../../features/upgrades/upgrade.js';

/** Options of `createStore`. */
export interface StoreOptions<S extends Tables, E extends Events = NoEvents> extends CoreOptions<S> {
  /** The io-ts codec of each domain event's data, by event type. See `event` for types that have changed. */
  readonly events?: E;
  /** Tables and values that are derived from this store's batches, each created by `projection`. */
  readonly projections?: readonly Projection[];
  /**
   * What to do outside the store when events are emitted, each created by `effects`. Read-only stores and replicas only
   * show what is due.
   */
  readonly effects?: readonly Effects[];
  /**
   * Makes the events of all streams, or of those whose names begin with one of these prefixes, part of the state: they
   * are in memory, in snapshots and in the state hash until a transaction truncates or deletes the stream. It applies
   * from the next batch on, and cannot be switched off. In a state machine, `setupEntries` switches it on.
   * Default: false.
   */
  readonly streamsAsState?: boolean | readonly string[];
  /**
   * How much of that history stays in memory as row versions. Default: all of it. Older states take less memory; `asOf`
   * reconstructs them from a checkpoint and the batches after it.
   */
  readonly history?: HistoryOptions;
  /**
   * The most rows, and bytes in all rows, that all tables together may have, including those of projections. A
   * transaction that would exceed a limit fails with `BatchTooLarge`. Default: no limits.
   */
  readonly limits?: Quota;
  /**
   * Which properties of `meta` are personal, and whose they are. `erase` replaces exactly these, and searches the
   * others for old texts.
   */
  readonly personalMeta?: PersonalFields<Meta> | readonly PersonalFields<Meta>[];
  /** Converts rows that were written under older definitions; see {@link Migrate}. */
  readonly migrate?: Migrate<S>;
  /**
   * Functions, made by `upgrade`, that move data of older releases between tables. Each runs once, in this order,
   * before the store can be used.
   */
  readonly upgrades?: readonly Upgrade[];
  /**
   * The stored tables and fields to drop: `'all'` that are not defined here, or names such as `notes` and
   * `tasks.level`. Default: none. They remain in snapshots, for programs that define them.
   */
  readonly drop?: readonly string[] | 'all';
  /** The encoding of snapshots, such as `avro` from `memoir/avro`. Default: JSON, which needs no code generation. */
  readonly codec?: ByteCodec;
  /**
   * The initial state. The store gets a new lineage, because the original log may have continued after the snapshot. To
   * continue that log, if you are sure that it has no later batches, pass its `lineage`.
   */
  readonly snapshot?: VerifiedSnapshot;
  /** Maintains the hash for `stateHash()`. Default: false, because it hashes two rows per change. */
  readonly stateHash?: boolean;
  /**
   * Runs folds twice on every n-th batch. If the results differ, the transaction fails with `ImpureFold`. Default:
   * never.
   */
  readonly checkPurity?: Sampling;
  /**
   * When rows of tables with `expires` are deleted. `timer`, the default: as soon as they expire. `transactions`: only
   * with the next transaction, in its batch and by its time, so that nothing else changes the store. Either way, no
   * transaction finds a row that has expired.
   */
  readonly expiry?: 'timer' | 'transactions';
  /**
   * The longest jump of the clock, in ms, by which rows expire. A longer one is reported to `onError`, and makes rows
   * expire only after a call of `confirmClock()`. Default: an hour. No effect with `expiry: 'transactions'`.
   */
  readonly clockJumpMax?: number;
}

/** Options of `openStore`. */
export interface OpenOptions<S extends Tables, E extends Events = NoEvents> extends LogOptions<S, E> {
  readonly sync?: false;
}

/** Options of `openStore` for a store whose transactions are synchronous. */
export interface SyncOptions<S extends Tables, E extends Events = NoEvents> extends LogOptions<S, E> {
  /**
   * Makes `transact` synchronous: the log has the batch when it returns. For scripts and command-line tools, since the
   * process does nothing else while the disk syncs. Only with `fileLog`.
   */
  readonly sync: true;
  /** The log: `fileLog({ dir })` from `memoir/log/file`. */
  readonly log: LogPlan & { readonly join?: undefined };
}

/** Options of all stores that write to a log outside the process. */
export interface LogOptions<S extends Tables, E extends Events = NoEvents> extends StoreOptions<S, E> {
  /** The log: `fileLog({ dir })` from `memoir/log/file`. */
  readonly log: LogPlan;
  /**
   * How much history the log retains, which can be more than `keep` leaves in memory. Default: `keep`, if that is
   * given; otherwise everything in a new folder and in PostgreSQL, and the last 100,000 batches in etcd and JetStream.
   */
  readonly retain?: Keep;
  /**
   * The initial state of an empty log. It is written completely or not at all. Leave it out when you open the store
   * again.
   */
  readonly snapshot?: VerifiedSnapshot;
  /** The lineage of a log that starts from `snapshot`. Default: a random id. Any other log has its own. */
  readonly lineage?: string;
  readonly readOnly?: false;
  /** Bytes of batches that may wait for the log. Default: 64 MiB. */
  readonly pendingBytesMax?: number;
  /**
   * How long to wait for another process to close the log, in ms; 0 by default. For rolling deployments: the new
   * process opens the log as soon as the old one has closed it.
   */
  readonly waitForLock?: number;
}

/** Samples every n-th item. */
export interface Sampling {
  readonly every: number;
}

/** Options of `restore`. */
export interface RestoreOptions extends ReadSnapshotOptions {
  /**
   * The lineage of the log after the restore. Default: the present one if the snapshot is of this log and not older
   * than its head, otherwise a new one. A function is called after the snapshot has been verified and loaded, and
   * before anything is replaced; if it throws, nothing is restored.
   *
   * @param last the newest batch of the snapshot, if its id is still remembered
   */
  readonly lineage?: string | ((snapshot: VerifiedSnapshot, last: Batch<Tables, CodecEvents> | undefined) => string);
  /**
   * Rebuilds projections that are missing in the snapshot, or were made by another version, from its rows, before the
   * state becomes visible. Without this option, they are refused with `ProjectionStale`, as those with `from: 'log'`
   * always are. Only for stores in memory.
   */
  readonly projections?: 'build';
}
