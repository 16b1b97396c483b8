import { equalBytes } from '../../codecs/bytes/byte-arrays.js';
import type { Abort } from '../../platform/async/abort.js';
import type { MemoirError } from '../../platform/errors.js';
import type { LogCaps } from '../../log/byte-log.js';
import { HEADER_BYTES_MAX } from './block.js';

/**
 * The database adapter for `sharedLog`. It stores an append-only sequence of numbered blocks, and small values by name.
 * Any number of processes may use the database at the same time.
 *
 * An implementation retries by itself what can be repeated safely, on other nodes if one does not answer. It gives up
 * after a time limit of its own and rejects with `LogRefused`. Bytes that are passed in are not modified later.
 */
export interface BlockStore {
  /** The size limit of a block, and of a value, in bytes. */
  readonly bytesMax: number;
  /** A higher limit for a block that has only the batch of a rebuild or an erasure. Default: `bytesMax`. */
  readonly rebuildBytesMax?: number;
  /** How durable a block is once its append has resolved. */
  readonly durability: LogCaps['durability'];
  /**
   * Whether `range` includes every block whose append resolved before the call, in any process. If not, it may miss the
   * newest blocks.
   */
  readonly isLinearizable: boolean;
  /** `all` if the log retains its whole history by default. That needs enough storage, and `transaction` to erase. */
  readonly history?: 'all';
  /** Describes where the database may still hold erased values. `erase` includes these texts in its receipt. */
  readonly notReached?: readonly string[];

  /**
   * Appends a block, provided that the last block has the index `index - 1`.
   *
   * @param index 1 for the first block
   * @param previous what the caller knows of the block before; only stores with `matches` have to check it
   * @returns undefined if the block is stored now, or the block that was stored at this index before
   * @throws (rejects) `OutcomeUnknown` if the block may still appear: append the same one again to find out;
   *   `OffsetCompacted` if the block at this index was removed; `LogRefused` if this block was certainly not stored,
   *   for example because the database is full; `LineageChanged` if there is no block at this index, and the one before
   *   does not match `previous`. If an unanswered attempt of this call may have stored the removed block, reject with
   *   `OutcomeUnknown`: after `OffsetCompacted`, its transactions run again.
   */
  append(index: number, block: Uint8Array, previous?: ExpectedBlock): Promise<Uint8Array | undefined>;

  /**
   * Whether the block at an index exists and is the expected one. A store that has this method makes the same check
   * atomically in `append`. Without it, the log reads the previous block before each append, which takes longer.
   */
  matches?(index: number, expected: ExpectedBlock): Promise<boolean>;

  /**
   * A short text that changes whenever the database may have lost blocks, as after a failover or a restore. The log
   * then gets a new lineage.
   */
  timeline?(): Promise<string>;

  /** A short text that tells a database from its copies on the same `timeline`. A failover must not change it. */
  databaseId?(): Promise<string>;

  /**
   * Whether a change of `timeline` or `databaseId` means that the database is a copy, rather than a failover or a move.
   * In a copy, effects are paused. Default: false.
   */
  isCopy?(before: string, after: string, isOtherDatabase?: boolean): boolean;

  /**
   * A short id of the database, set if the application declares it to be a copy. The log records the id, and marks
   * itself as a copy unless that id is already recorded.
   */
  readonly declaredCopy?: string | undefined;

  /** The index of the first and the last block; `{ first: 1, last: 0 }` if there are none. */
  range(): Promise<BlockRange>;

  /** The blocks between two indexes, inclusive. @throws (rejects) `OffsetCompacted` if one was removed */
  read(from: number, to: number): AsyncIterable<Uint8Array>;

  /**
   * The blocks from an index on, including future ones, without gaps. It continues after lost connections, and ends
   * when the signal aborts. @throws (rejects) `OffsetCompacted` if the next block was removed
   */
  follow(from: number, signal: AbortSignal): AsyncIterable<Uint8Array>;

  /**
   * Reads byte ranges of blocks, in the given order; undefined for a block that does not exist. Without this method,
   * reading the history of a row or a stream fetches the whole block of each entry.
   */
  sliceBlocks?(slices: readonly Slice<number>[]): Promise<readonly (Uint8Array | undefined)[]>;
  /** Like `sliceBlocks`, for values. Without this method, index lookups fetch whole values of 64 KiB. */
  sliceValues?(slices: readonly Slice<string>[]): Promise<readonly (Uint8Array | undefined)[]>;

  /** Removes the blocks before an index. The last block always stays. */
  truncate(before: number): Promise<void>;

  /** Stores a value, and replaces one of the same name. Names have letters, digits and `/ - _ .`. */
  put(name: string, value: Uint8Array): Promise<void>;
  /**
   * Compare-and-set: stores a value only if the present one has the expected bytes, atomically. Named consumers need
   * this method, or else `transaction`.
   *
   * @param expected undefined if there must be no value
   * @returns whether it was stored; may also be false if an attempt whose answer was lost has stored it
   */
  putIf?(name: string, value: Uint8Array, expected: Uint8Array | undefined): Promise<boolean>;
  get(name: string): Promise<Uint8Array | undefined>;
  /** The names that start with a prefix, in ascending order. */
  list(prefix: string): Promise<readonly string[]>;
  /** Removes a value, if there is one. */
  delete(name: string): Promise<void>;
  /** A cheaper `delete` for heartbeats: an attempt that arrives late may remove a newer value of that name. */
  discard?(name: string): Promise<void>;

  /**
   * Runs work so that all of its writes take effect, or none. A log needs it for `erase`. The transactions on a log run
   * one after the other. The work may run again if a connection is lost, and makes no other calls of this store.
   *
   * @throws (rejects) a `MemoirError` of the work; `OutcomeUnknown` if it may have been committed, else `LogRefused`
   */
  transaction?<A>(work: (tx: BlockTransaction) => Promise<A>): Promise<A>;

  /**
   * Called before a store reads the log to open it. Reads may then be answered as of this moment, until the first call
   * that goes to the database, or until the returned function is called.
   */
  preload?(): Promise<() => void>;

  /**
   * The wait between two rounds of periodic work, such as heartbeats. It resolves at the next multiple of the period on
   * a clock that several logs share, so that their calls can be sent together, or when the signal aborts.
   *
   * @param idleCall returns the only call of the round that is due; undefined if there is more to do. The store may
   *   make that call itself, and wait for the next round if it has the expected result
   */
  tick?(periodMs: number, signal: Abort, idleCall?: () => IdleCall | undefined): Promise<void>;

  /** Sets the callback for background errors, which no call rejects with. A store passes them to its `onError`. */
  onWarning?(tell: (warning: MemoirError) => void): void;

  close(): Promise<void>;
}

/** The properties of a log in this database. */
export function capsOf({ bytesMax, rebuildBytesMax, durability }: BlockStore): LogCaps {
  return {
    bodyBytesMax: bytesMax - HEADER_BYTES_MAX,
    ...(rebuildBytesMax !== undefined && { rebuildBytesMax: rebuildBytesMax - HEADER_BYTES_MAX }),
    durability,
  };
}

/** A call of a `BlockStore` that an idle log repeats, with the result that it expects. Its values are small. */
export type IdleCall =
  | { readonly kind: 'put'; readonly name: string; readonly value: Uint8Array }
  | { readonly kind: 'get'; readonly name: string; readonly expected: Uint8Array | undefined }
  | { readonly kind: 'matches'; readonly index: number; readonly expected: ExpectedBlock };

/** The comparison of `putIf`. */
export function isSameValue(found: Uint8Array | undefined, expected: Uint8Array | undefined): boolean {
  return found === undefined || expected === undefined ? found === expected : equalBytes(found, expected);
}

/** The calls within a `transaction`. Its `put` also takes values above `bytesMax`: a rewritten block can be larger. */
export interface BlockTransaction extends Pick<BlockStore, 'append' | 'put' | 'get' | 'list' | 'delete'> {
  /**
   * Replaces the content of blocks with staged values, and deletes those values. Compacted blocks stay removed.
   *
   * @param blocks maps each block index to the name of its staged value
   */
  replace(blocks: ReadonlyMap<number, string>): Promise<void>;
}

/**
 * Identifies a block, to distinguish it from a different block that got the same index after the database lost data.
 */
export interface ExpectedBlock {
  /** The first bytes of the block, at most 64. */
  readonly prefix: Uint8Array;
  /** If set, the block matches only while `BlockStore.timeline()` returns this value. */
  readonly timeline?: string | undefined;
}

/** A byte range of a block or a value. A range that extends past the end is cut off there. */
export interface Slice<K> {
  /** The index of the block, or the name of the value. */
  readonly key: K;
  /** The position of its first byte, counted from 0. */
  readonly at: number;
  readonly length: number;
}

/** The indexes of the first and the last block in a `BlockStore`. */
export interface BlockRange {
  readonly first: number;
  readonly last: number;
}
