import type { DurationHistogram } from '../platform/collections/duration-histogram.js';
import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import type { MemoirError } from '../platform/errors.js';
import type { Keep } from './retention/retention-options.js';

/**
 * How batches are encoded, as the header of a file describes it to memoir and to Avro tools. All batches of a file have
 * the same schema; when it changes, a new file is started.
 */
export interface WrittenSchema {
  /** The Avro schema of the entries, as JSON. */
  readonly avro: string;
  /** What memoir needs to decode them, under names that begin with `memoir.`: codec, tables, fingerprint. */
  readonly notes: Readonly<Record<string, string>>;
  /** Equal schemas have equal fingerprints. */
  readonly fingerprint: string;
}

/** One encoded batch in the log. */
export interface LogEntry {
  readonly offset: number;
  /** The bytes of the batch, as they were appended. */
  readonly body: Uint8Array;
  /** The schema they were encoded with. */
  readonly schema: WrittenSchema;
}

/** The properties of a log. */
export interface LogCaps {
  /** The size limit of a body, in bytes. */
  readonly bodyBytesMax: number;
  /** A higher limit for the batch of a rebuild or an erasure, which cannot be split. Default: `bodyBytesMax`. */
  readonly rebuildBytesMax?: number;
  /**
   * How durable an entry is once its append has resolved. `memory`: it is lost when the process ends. `os`: it is
   * in the operating system's cache (on a majority of machines, if the log is replicated), so a power cut can lose it.
   * `fsync`: it is on the disk. `quorum`: it is on the disks of a majority of machines.
   */
  readonly durability: 'memory' | 'os' | 'fsync' | 'quorum';
}

/** Read access to the snapshots of a log. */
export interface ReadableSnapshotStore {
  /** The offsets of the snapshots, newest first. */
  list(): Promise<readonly number[]>;
  /** The bytes of a snapshot, which the caller has to verify. @throws `OffsetInvalid` */
  open(offset: number): Promise<Uint8Array>;
  /** The path of a snapshot, if it is a file; used in errors about damaged snapshots. */
  pathOf?(this: void, offset: number): string;
  /** Permanently excludes a damaged snapshot. Only available if the log is open for writing. */
  setAside?(offset: number): Promise<void>;
}

/** Stores the snapshots of a log. Snapshots appear atomically. */
export interface SnapshotStore extends ReadableSnapshotStore {
  /** Saves a snapshot, replacing one with the same offset. */
  save(offset: number, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Removes the snapshots before an offset, except for the newest `keep` snapshots. */
  prune(before: number, keep: number): Promise<void>;
  /** Removes these snapshots. Without this method, older snapshots are not kept as checkpoints. */
  remove?(offsets: readonly number[]): Promise<void>;
  /** The size of a snapshot, in bytes. Without this method, every snapshot counts as large as the newest one. */
  sizeOf?(offset: number): Promise<number>;
  setAside(offset: number): Promise<void>;
  /** Excludes the snapshots after an offset, because the log lost the batches they contain and will hold others. */
  dropAfter(offset: number): Promise<void>;
}

/** Read access to a log. */
export interface ReadableLog {
  /** The id of the log. It changes when entries that were visible may have been lost, and when the log is reset. */
  readonly lineage: string;
  /** The oldest readable entry; `head + 1` if there is none. */
  readonly floor: number;
  /**
   * The offset that `recordCompaction` has stored. Earlier entries count as deleted, and only recovery, erasures and
   * consumers that held them may still read them. Default: none.
   */
  readonly compactedBefore?: number | undefined;
  /** The newest entry; 0 if there has been none. */
  readonly head: number;
  readonly shelf: ReadableSnapshotStore;
  /** True if the next writer continues the log in a newer format. Until then, a backup keeps the older format. */
  readonly hasOlderFormat?: boolean | undefined;
  /** True if the next writer uses a format that the previous version of memoir refuses. `planRelease` reports that. */
  readonly raisesFormat?: boolean | undefined;
  /** The entries between two offsets, inclusive. @throws `OffsetCompacted`, `OffsetInFuture`, `Damaged` */
  read(from: number, to?: number): AsyncIterable<LogEntry>;
  /**
   * The schema that was appended or recorded last; undefined if there has been none since the log began or was reset.
   * Default: that of the newest entry.
   */
  newestSchema?(): Promise<WrittenSchema | undefined>;
  /** Updates `floor`, if other processes can remove entries unnoticed. */
  findFloor?(): Promise<void>;
}

/** Read access to a log while another process writes it. The lineage is empty until the log exists. */
export interface FollowedLog extends ReadableLog {
  /** The limits that a writer of this log has, for `planRelease`. Default: those of a folder. */
  readonly caps?: LogCaps;
  /** A number that grows with each erasure of values from the log; 0 or undefined if there has been none. */
  readonly erasure?: number;
  /** True if a read has failed because of an erasure, and `follow` is going to throw for it. */
  readonly isBehindErasure?: boolean;
  /** Checks for new entries. @throws (rejects) `LineageChanged`, `Damaged` */
  look(): Promise<void>;
  /** Asks a shared log for its newest entry, without moving `head`. Reads of a recent time wait for that entry. */
  findHead?(): Promise<number>;
  /**
   * The entries from an offset on, including future ones, until this reader is closed. @throws `OffsetCompacted` if the
   * entries were removed before they were read, `LineageChanged` also after a reset, `Damaged`
   */
  follow(from: number): AsyncIterable<LogEntry>;
  close(): Promise<void>;
}

/**
 * Follows a log for a process that is going to open it. It changes nothing, and makes nothing durable, so its entries
 * must not be shown to anyone before `matches` has confirmed them.
 */
export interface StandbyLog extends FollowedLog {
  /**
   * Stays true once the entries that were read may not belong to the log's history, as after a reset. `look` does
   * not throw in all of these cases.
   */
  readonly hasDiverged: boolean;
  /**
   * True if the entries up to `head` are exactly those of an opened log. Call `look` first, since opening can recover
   * further entries.
   */
  matches(log: ByteLog): boolean;
}

/** The new content of a log that is reset: the state at an offset. */
export interface LogStart {
  /** The new id of the log. */
  readonly lineage: string;
  /** The offset of the snapshot, which the next entry follows. */
  readonly offset: number;
  readonly snapshot: AsyncIterable<Uint8Array>;
}

/** How a log is rewritten so that values are gone from it. */
export interface LogChange {
  /** The new body of an entry; undefined if it stays. */
  readonly entry: (entry: LogEntry) => Uint8Array | undefined;
  /**
   * Returns the new bytes of a snapshot, or the given bytes if it is unchanged. Returns undefined if the snapshot is to
   * be removed: it is damaged, or it cannot be changed and a newer one replaces it. So pass the newest snapshot first.
   */
  readonly snapshot: (bytes: Uint8Array) => Promise<Uint8Array | undefined>;
}

/** A log that is being rewritten. Meanwhile, entries can be appended, but no snapshots saved and no entries removed. */
export interface LogRewrite {
  /** Describes where erased values may still exist. Default: what applies to a folder. */
  readonly notReached?: readonly string[];
  /**
   * Appends an entry and replaces the others, atomically. Also removes damaged and replaced files that were set aside.
   * Rejects as `append` does.
   */
  commit(body: Uint8Array, schema: WrittenSchema): Promise<RewrittenFiles>;
  /** Leaves the log as it is. */
  cancel(): Promise<void>;
}

/** The names of the files that an erasure has rewritten or removed. */
export interface RewrittenFiles {
  readonly rewritten: readonly string[];
  readonly removed: readonly string[];
}

/**
 * The status of a named consumer. `held`: the store keeps the batches that the consumer has not read. `released`: the
 * store has stopped keeping them; the consumer can continue as long as the log still has them. `invalid`: the history
 * that the consumer read has been replaced.
 */
export type ConsumerStatus = 'held' | 'released' | 'invalid';

/** How far a named consumer has read, and how long the log keeps batches for it. */
export interface ConsumerPosition {
  readonly name: string;
  readonly lineage: string;
  /** The offset of the last batch that the consumer has read. */
  readonly offset: number;
  /** The consumer's `holdLimit.bytes`. */
  readonly maxBytes: number;
  /** The consumer's `holdLimit.ageMs`. */
  readonly maxAgeMs: number;
  /** Whether batches are still kept for the consumer. If absent, the status is `held`. */
  readonly status?: ConsumerStatus;
  /** Identifies how the consumer's copy of the data was made. Like `lateAcks`, stored but not in `consumers()`. */
  readonly checkpoint?: string;
  /** Incremented when a former subscriber finishes a message after another subscriber has taken over. */
  readonly lateAcks?: number;
  /** True if the last subscriber tracked its own position with the option `after`. Stored, but not in `consumers()`. */
  readonly hasAfter?: boolean | undefined;
}

/** Stores the positions of a log's named consumers. */
export interface PositionStore {
  load(): Promise<readonly ConsumerPosition[]>;
  /** Replaces all positions, atomically. */
  save(positions: readonly ConsumerPosition[]): Promise<void>;
  /** A synchronous `save`. A store with `sync: true` uses it, so that a new name is stored before any batch. */
  saveSync?(positions: readonly ConsumerPosition[]): void;
}

/**
 * Stores encoded batches at offsets 1, 2, 3 … without gaps, for one writer at a time.
 *
 * An implementation guarantees:
 * - Once an `append` has resolved, its entries can be read back unchanged until they are compacted, as far as the
 *   durability in `caps` goes. Entries keep the order of the appends. After a crash, a group of entries is complete, or
 *   a prefix of it remains.
 * - If an append rejects with `LogRefused`, nothing was written. If it rejects with `OutcomeUnknown`, its entries may
 *   appear when the log is next opened. After either, all further appends reject with `LogRefused`.
 * - A failure that affects only appends that have already resolved is reported at once through `onFailure`. All further
 *   appends then reject with `LogRefused`, and so does `close`.
 * - A reset is atomic.
 *
 * The caller runs one append or reset at a time, appends entries whose offsets follow the head, does not modify bodies,
 * and saves no snapshots during a reset.
 */
export interface ByteLog extends ReadableLog {
  /** Where the positions of named consumers are stored; undefined if the log cannot store them. */
  readonly positions?: PositionStore;
  /** A warning from opening the log, if the log has lost entries and continues without them. */
  readonly warning?: MemoirError | undefined;
  /** True if the previous writer has not closed the log. Without it, no delivery is parked for its crashes. */
  readonly wasAbandoned?: boolean;
  readonly caps: LogCaps;
  /** The mean size of the entries of all processes, if the log knows it. Checkpoints are spaced by it. */
  readonly meanEntryBytes?: number | undefined;
  /** How long the log takes to make entries durable. Default: not measured. */
  readonly syncs?: DurationHistogram;
  /**
   * What the log retains unless the options of the store say otherwise. `all`: everything. `bounded`: what the store
   * keeps in memory. `kept`: everything, unless `snapshotEvery` is given. With any of them, the store saves snapshots
   * by itself. Default: as `bounded`, but it saves none.
   */
  readonly history?: 'all' | 'bounded' | 'kept';
  readonly shelf: SnapshotStore;
  /**
   * Appends a group of entries; resolves when they are durable. Rejects with `LogRefused` or `OutcomeUnknown`.
   *
   * @param isAlone true if the entries did not have to wait for the previous append; a hint that a log may ignore
   */
  append(bodies: readonly Uint8Array[], schema: WrittenSchema, isAlone?: boolean): Promise<void>;
  /**
   * Makes a schema the `newestSchema`, durably and without an entry. Rejects as `append` does. Without it, a release is
   * recorded with its first entry or snapshot.
   */
  recordSchema?(schema: WrittenSchema): Promise<void>;
  /**
   * Appends a group of entries synchronously; undefined if the log cannot do that. Throws what `append` rejects with. A
   * program calls either this method or `append`.
   */
  appendSync?(bodies: readonly Uint8Array[], schema: WrittenSchema): void;
  /**
   * Resets the log to a snapshot, and removes all other entries and snapshots. Rejects with `LogRefused` if nothing has
   * changed; the log stays usable. Rejects with `OutcomeUnknown` if the reset may take effect when the log is next
   * opened; all further appends then reject.
   */
  begin(start: LogStart): Promise<void>;
  /**
   * Begins to rewrite the log; undefined if its entries cannot be replaced. Rejects with `LogRefused` or `Damaged`; the
   * log is then unchanged.
   */
  rewrite?(change: LogChange): Promise<LogRewrite>;
  /** The `notReached` of a rewrite, for the receipt of a dry run. */
  readonly notReached?: readonly string[];
  /** Removes entries before an offset. It may keep some of them, but leaves no gap. */
  compact(before: number): Promise<void>;
  /**
   * Durably raises `compactedBefore`, to at most `head + 1`. A reset clears it. Without this method, the entries that
   * `compact` has kept are readable again after a restart.
   */
  recordCompaction?(before: number): Promise<void>;
  /** Calls `tell` once if the log fails while no append is waiting: acknowledged entries may be lost. */
  onFailure(tell: (error: MemoirError) => void): void;
  /**
   * Makes all entries durable and releases the log to other writers. The log is released even if this rejects.
   *
   * @param options `isQuick` skips work that only makes the next opening faster
   */
  close(options?: { readonly isQuick?: boolean }): Promise<void>;
}

/** An unopened log, as `fileLog` and similar functions return it. Pass it to `openStore` as `log`. */
export interface LogPlan {
  /** The codec for rows. */
  readonly codec: ByteCodec;
  /** How much history to keep, unless the store's options say otherwise. */
  readonly keep?: Keep;
  /** True if the log deletes old batches unless the store has `retain`. */
  readonly hasDefaultLimit?: boolean;
  /** How often the store saves a snapshot. Default: determined by the `history` property of the opened log. */
  readonly snapshotEvery?: SnapshotEvery;
  /** @param standby the result of `standBy`; what it has verified need not be verified again */
  open(standby?: StandbyLog): Promise<ByteLog>;
  /**
   * Opens the log for reading while another process writes it, without locking or changing it.
   *
   * @param onError gets problems for which no call rejects, such as a database that does not answer
   */
  follow?(onError?: (error: unknown) => void): Promise<FollowedLog>;
  /** Like `follow`, for a process that waits to open the log. The option `standby` needs it. */
  standBy?(): Promise<StandbyLog>;
  /**
   * Whether another writer has the log open. It changes nothing, never rejects, and is cheap enough to call many times
   * a second. After false, `open` can still reject with `LogLocked`.
   */
  isLocked?(): Promise<boolean>;
}

/** How often a snapshot is saved: after this many batches or this many bytes of batches, whichever comes first. */
export interface SnapshotEvery {
  readonly batches?: number;
  readonly bytes?: number;
}
