import type { AnyBatch } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Keep } from '../../log/retention/retention-options.js';
import type { Log } from '../../log/log.js';
import type { PinnedState } from '../views/view.js';
import type { Engine } from '../tables/engine.js';
import { overheadOf } from './batch-overhead.js';
import { BatchTimes, type BatchClocks } from './future-dated-batches.js';
import type { LogKind } from './log-kind.js';
import { Pins, type Holder, type Pin } from './pins.js';
import { VersionByOffset } from './version-by-offset.js';

/**
 * The most batches, and the most row versions, that are removed when a small transaction ends: no write waits for the
 * removal of everything that a long-lived view has pinned.
 */
const SLICE = 4096;

/** The minimum row size. It bounds the row versions that a large write added, so that trimming can keep up. */
const ROW_BYTES_MIN = 16;

/** The default number of batches between checkpoints, unless the state has more rows than that. */
const CHECKPOINT_EVERY = 10_000;

/** How much of the retained history stays in memory as rows. Older states are rebuilt from batches on request. */
export interface HistoryOptions {
  /** How many of the newest batches have their states in memory as row versions. Default: all of `keep`. */
  readonly batches?: number;
  /**
   * The number of batches between checkpoints: encoded copies of older states, from which the other old states are
   * reconstructed. Default: the number of rows, but at least 10,000, so that checkpoints take no more memory than the
   * batches between them.
   */
  readonly checkpointEvery?: number;
}

export interface HistorySettings extends HistoryOptions {
  readonly batches: number;
}

export interface RetentionOptions extends BatchClocks {
  readonly keep: Keep;
  readonly history: HistorySettings;
  readonly pinnedBytesMax: number;
  readonly logKind: LogKind;
  /** Has `maintain` called in idle time, until no history remains to be removed. */
  readonly startMaintenance: () => void;
}

/** The history that a transaction keeps. */
export interface TransactionPin {
  /** Bytes of batches that are kept only for readers as old as this one. */
  bytes(): number;
  release(): void;
}

/**
 * Decides which history is removed: batches that `keep` does not retain and no follower has yet to read, and row
 * versions older than `history.batches` that no view needs. Writes are refused while more than `pinnedBytesMax` is
 * kept for views and followers alone.
 */
export class Retention {
  readonly versions: VersionByOffset;
  readonly times: BatchTimes;
  readonly startMaintenance: () => void;
  readonly #engine: Engine;
  readonly #log: Log;
  readonly #logKind: LogKind;
  readonly #keep: Keep;
  readonly #pinnedBytesMax: number;
  readonly #history: HistorySettings;
  readonly #pins: Pins;
  /** The pins of waiting transactions. Each has its own limit, so they do not count when a write is refused. */
  readonly #transactions: Pins;
  /** The offset of the state that the engine started with: 0, or that of a snapshot. */
  #start = 0;
  #oldestInMemory: number;
  /** Row versions before this offset contain erased values. Open views keep them, but new views cannot read them. */
  #erasedBefore = 0;
  /** The offset of the next checkpoint. Its row versions, and all later ones, stay until it is complete. */
  #nextCheckpoint = 0;
  /** The oldest batch that `keep` retains. */
  #oldestRetained: number;
  /** The size of the batches since history was last removed. */
  #untrimmedBytes = 0;
  /** Earlier batches are evicted from memory unless pinned. Pinned bytes are still measured relative to `keep`. */
  evictedBefore = 0;
  /** `compact` has released all batches before this offset, including those that are not in memory. */
  compactedBefore = 0;
  /** True if the stored log has all batches and can be read synchronously: followers then keep none in memory. */
  isLogComplete = false;
  /** True if the batches of the stored log can be read synchronously, so that the window is only a cache. */
  isLogReadable = false;
  /** Called before history is removed, so that pins with a limit of their own can be released. */
  readonly onTrim = new Set<() => void>();
  /** Called when a program has called `compact`, so that a stored log can record it. */
  onCompact: (() => void) | undefined;
  /** Set for a store that has the only copy of its batches. @throws `HistoryFull` */
  checkHeap: (() => void) | undefined;

  constructor(engine: Engine, log: Log, options: RetentionOptions) {
    this.#engine = engine;
    this.#log = log;
    this.startMaintenance = options.startMaintenance;
    this.#logKind = options.logKind;
    this.#keep = options.keep;
    this.#history = options.history;
    this.#pinnedBytesMax = options.pinnedBytesMax;
    this.#pins = new Pins(options.clock);
    this.#transactions = new Pins(options.clock);
    this.times = new BatchTimes(log, options);
    this.versions = new VersionByOffset(engine.version, log.head);
    this.#oldestRetained = log.floor;
    this.#oldestInMemory = log.head;
    this.#nextCheckpoint = this.#checkpointAfter(log.head);
  }

  /** The oldest offset whose state can be read. */
  get oldestState(): number {
    return this.#log.floor - 1;
  }

  /** The oldest offset whose state the engine has. Older states are rebuilt from batches. */
  get oldestInMemory(): number {
    return Math.max(this.#oldestInMemory, this.#erasedBefore);
  }

  /** The oldest state that the options keep in memory. Older ones are only there while something holds them. */
  get oldestKept(): number {
    return Math.max(this.windowStart - 1, this.#oldestWithVersions, this.oldestInMemory);
  }

  /** The oldest batch that stays in memory without a reader. */
  get windowStart(): number {
    return Math.max(this.#oldestRetained, this.evictedBefore);
  }

  /** The estimated memory of the batches from `windowStart` on. */
  get windowBytes(): number {
    return this.versions.memoryFrom(this.windowStart);
  }

  /** The oldest batch that would be in memory if none had been evicted. */
  get floorBeforeEviction(): number {
    return Math.min(this.#oldestRetained, this.#log.floor);
  }

  /** The oldest batch that a holding follower has yet to read, in memory or from the stored log; Infinity if none. */
  get oldestUnread(): number {
    const stored = this.#storedHolders.map(({ offset }) => offset);
    return Math.min(this.#pins.oldestFollower?.offset ?? Infinity, ...stored) + 1;
  }

  /** True if the engine applied every batch since the first one, and the log still has them all. */
  get hasFullHistory(): boolean {
    return this.#start === 0 && this.#log.floor === 1;
  }

  /** The offset of the checkpoint that must be written now, if any. */
  get checkpointDue(): number | undefined {
    return this.#nextCheckpoint <= this.#log.head - this.#history.batches ? this.#nextCheckpoint : undefined;
  }

  /** The number of batches between checkpoints. */
  get checkpointEvery(): number {
    return this.#history.checkpointEvery ?? Math.max(CHECKPOINT_EVERY, this.#engine.rows);
  }

  /** Call when the checkpoint that was due has been written, or has failed. */
  completeCheckpoint(): void {
    this.#nextCheckpoint = this.#checkpointAfter(this.#nextCheckpoint);
  }

  /** Call when the engine was loaded with the state at an offset: it has no earlier state, even if the log does. */
  startAt(offset: number): void {
    this.#start = offset;
    this.#oldestInMemory = Math.max(this.#oldestInMemory, offset);
    this.#nextCheckpoint = this.#checkpointAfter(offset);
  }

  /** Call after an erasure. `offset` is the first state in which the engine lacks the erased values. */
  eraseBefore(offset: number): void {
    this.#erasedBefore = offset;
    if (this.#nextCheckpoint < offset) this.#nextCheckpoint = this.#checkpointAfter(offset);
  }

  /** Call when the content of the engine and the log has been replaced. Open views keep the old tables themselves. */
  reset(): void {
    const { head, floor } = this.#log;
    this.versions.reset(this.#engine.version, head);
    this.#pins.clearViews();
    this.#transactions.clearViews();
    this.times.reset();
    this.#start = head;
    this.#oldestInMemory = head;
    this.#erasedBefore = this.compactedBefore = this.evictedBefore = 0;
    this.#nextCheckpoint = this.#checkpointAfter(head);
    this.#oldestRetained = floor;
  }

  /**
   * Keeps the state at an offset in memory until it is released.
   *
   * @param isExempt true to exempt the pin from `pinnedBytesMax`, like the pin of a transaction
   */
  pinState(offset: number, label: string, isExempt = false): PinnedState {
    const pins = isExempt ? this.#transactions : this.#pins;
    const pin = pins.addView(offset, label);
    const release = (): void => {
      if (pins.removeView(pin)) this.#requestMaintenance();
    };
    return { version: this.versions.at(offset), offset, tables: this.#engine.tables, release };
  }

  /**
   * Keeps the batches that a follower has yet to read; returns a function that releases them.
   *
   * @param next returns the offset of the next batch that the follower reads
   */
  pinBatches(label: string, next: () => number): () => void {
    const pin = this.#pins.addFollower(label, next);
    return () => {
      this.#pins.removeFollower(pin);
      // Always request maintenance: checking the need would read all followers, and many may end at once.
      this.startMaintenance();
    };
  }

  /** Keeps the state at an offset, and the batches after it, for a transaction that waits. */
  pinTransaction(offset: number, label: string): TransactionPin {
    const pin = this.#transactions.addView(offset, label);
    return {
      bytes: () => this.pinnedBytesFrom(offset),
      release: () => {
        if (this.#transactions.removeView(pin)) this.#requestMaintenance();
      },
    };
  }

  /** Call when a batch has been appended to the log. @param batch undefined if it stays encoded */
  recordBatch(version: number, bytes: number, batch?: AnyBatch): void {
    this.versions.push(version, bytes, batch === undefined ? 0 : overheadOf(batch));
    this.#untrimmedBytes += bytes;
    this.times.recordNewest();
  }

  /** Removes some of the history that is neither retained nor pinned. Call when listeners have received all batches. */
  trim(): void {
    this.#oldestRetained = Math.max(this.#oldestRetained, this.#retainedByOptions());
    if (this.onTrim.size > 0) for (const release of this.onTrim) release();
    this.#removeSlice();
    this.#requestMaintenance();
  }

  /** Does a slice of the work that transactions leave for idle time. */
  maintain(): void {
    this.#engine.catchUp();
    this.trim();
  }

  get needsMaintenance(): boolean {
    if (this.#log.floor < this.#oldestNeededBatch || this.#oldestInMemory < this.#oldestNeededState) return true;
    return this.#engine.isBehind || this.#engine.canTrim(this.versions.at(this.#oldestInMemory));
  }

  #requestMaintenance(): void {
    if (this.needsMaintenance) this.startMaintenance();
  }

  /** Lets `trim` remove the batches before an offset, even if `keep` retains them. */
  releaseBefore(offset: number): void {
    this.compactedBefore = Math.max(this.compactedBefore, offset);
    this.#oldestRetained = Math.max(this.#oldestRetained, this.compactedBefore);
  }

  /** Whether views and followers keep so much that writes are refused. */
  get isFull(): boolean {
    return this.pinnedBytes > this.#pinnedBytesMax;
  }

  /** Call before a write. @throws `HistoryFull` */
  checkRoom(): void {
    this.checkHeap?.();
    if (!this.isFull) return;
    const { pinnedBytes } = this;
    const { kind, label, offset } = this.#oldestPin!;
    throw new MemoirError(
      'HistoryFull',
      `${pinnedBytes} bytes of history are pinned, and pinnedBytesMax is ${this.#pinnedBytesMax}. Close the ${kind} ` +
        `${show(label)}, which is at offset ${offset}, or raise the limit; store.holders() lists all pins`,
      { holder: label, offset, limit: this.#pinnedBytesMax, actual: pinnedBytes },
    );
  }

  /** The approximate size of the batches that are kept only for views and followers. */
  get pinnedBytes(): number {
    return this.pinnedBytesFrom(this.#oldestPin?.offset ?? Infinity);
  }

  /** The oldest view or follower that keeps history in memory. */
  get #oldestPin(): Pin | undefined {
    return this.isLogComplete ? this.#pins.oldestView : this.#pins.oldest;
  }

  /** The approximate size of the batches that a reader at this offset pins beyond what `keep` retains. */
  pinnedBytesFrom(offset: number): number {
    const end = this.#oldestRetained - 1;
    return this.versions.bytesBetween(Math.max(this.versions.base, Math.min(offset, end)), end);
  }

  /** The readers that prevent history from being removed, oldest first. */
  holders(): readonly Holder[] {
    const bytesFrom = (offset: number): number => this.pinnedBytesFrom(offset);
    const stored = this.#storedHolders;
    return [...stored, ...this.#pins.holders(bytesFrom), ...this.#transactions.holders(bytesFrom)].sort(
      (a, b) => a.offset - b.offset,
    );
  }

  get #storedHolders(): readonly Holder[] {
    return this.#logKind.storedFollowers?.()?.holders() ?? [];
  }

  /** The oldest batch that `keep` retains. */
  #retainedByOptions(): number {
    if (this.#keep === 'all') return this.#log.floor;
    const { batches, ageMs, bytes } = this.#keep;
    const { head } = this.#log;
    let floor = batches === undefined ? this.#oldestRetained : head + 1 - batches;
    if (bytes !== undefined) {
      const kept = (from: number): number => this.versions.bytesBetween(from - 1, head);
      for (floor = Math.max(floor, this.#oldestRetained); floor <= head && kept(floor) > bytes;) floor++;
    }
    if (ageMs !== undefined) {
      // Relative to the newest batch, not to the clock: a store that is not written to keeps its history.
      floor = this.times.firstSince(this.times.newest - ageMs, Math.max(floor, this.#oldestRetained));
    }
    return floor;
  }

  #removeSlice(): void {
    const log = this.#log;
    const slice = Math.max(SLICE, Math.floor(this.#untrimmedBytes / ROW_BYTES_MIN));
    this.#untrimmedBytes = 0;
    const floor = Math.min(this.#oldestNeededBatch, log.floor + slice);
    if (floor > log.floor) {
      log.truncateBefore(floor);
      this.times.trim();
    }
    const { oldestState } = this;
    // Skips checkpoints of states that have been removed.
    while (this.#nextCheckpoint < oldestState) this.completeCheckpoint();
    const inMemory = Math.min(this.#oldestNeededState, this.#oldestInMemory + slice);
    this.#oldestInMemory = Math.max(this.#oldestInMemory, inMemory);
    const base = Math.min(this.floorBeforeEviction - 1, this.#oldestInMemory);
    if (base > this.versions.base) this.versions.trim(base);
    this.#engine.trim(this.versions.at(this.#oldestInMemory), slice);
  }

  /** The oldest batch that is retained, that a follower has yet to read, or that a transaction still needs. */
  get #oldestNeededBatch(): number {
    const next = Math.min(
      (this.isLogComplete ? undefined : this.#pins.oldestFollower?.offset) ?? Infinity,
      this.#transactions.oldestView?.offset ?? Infinity,
    );
    return Math.min(this.windowStart, next + 1);
  }

  /** The oldest offset whose row versions are retained, or needed by a view or by the next checkpoint. */
  get #oldestNeededState(): number {
    const viewed = Math.min(
      this.#pins.oldestView?.offset ?? Infinity,
      this.#transactions.oldestView?.offset ?? Infinity,
    );
    return Math.min(this.#oldestWithVersions, this.#nextCheckpoint, viewed);
  }

  get #oldestWithVersions(): number {
    return Math.max(this.oldestState, this.#log.head - this.#history.batches, this.#erasedBefore);
  }

  /** Infinity if all retained states stay in memory, so that there are no checkpoints. */
  #checkpointAfter(offset: number): number {
    return this.#history.batches === Infinity ? Infinity : offset + this.checkpointEvery;
  }
}
