import type { AnyBatch } from '../../log/batch.js';
import type { Feed } from '../../log/memory/feed.js';
import type { Log } from '../../log/log.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Retention } from '../../engine/history/retention.js';

/** What a store has committed since it was opened. Batches of other processes do not count. */
export class CommitCounts {
  batches = 0;
  changes = 0;
  /** Bytes written to the log. For a log in memory, the approximate size of the rows and events. */
  bytes = 0;

  add(batch: AnyBatch, bytes: number): void {
    this.batches++;
    this.changes += batch.changes.length;
    this.bytes += bytes;
  }
}

/** Adds the batches of transactions to the log. */
export interface Committer {
  /** True if the log accepts no batch until the store is reopened. */
  readonly hasFailed?: boolean;
  /** The offset of the newest batch, whether it is in the log or still pending. */
  readonly head: number;
  /** The time of the batch at `head`; −Infinity if there is none. */
  readonly lastAt: number;
  /** The engine's version that includes the batch at `head` and nothing newer. */
  readonly version: number;
  /** The batches that are not in the log yet, oldest first. */
  readonly pendingBatches: Iterable<AnyBatch>;
  /** The pending batches as a list that changes in place. An entry keeps its identity while it is pending. */
  readonly pending: readonly { readonly batch: AnyBatch; readonly version: number }[];
  /** How often pending batches were reverted. Only happens if other processes write to the log, too. */
  readonly reverts: number;
  readonly counts: CommitCounts;
  /** Encoded bytes that are not in the log yet. */
  readonly pendingBytes: number;
  /** The size of the largest encoded batch that the log accepts. Undefined if there is no limit. */
  readonly bodyBytesMax?: number;
  /** A batch that is pending or in the log; undefined if there is none at this offset. */
  find(offset: number): AnyBatch | undefined;
  /** The id of the next batch if the caller gives none; undefined if it needs none. */
  generateId(): string | undefined;
  /** For a dry run: the error with which `prepare` would refuse the batch for its size. */
  sizeError?(batch: AnyBatch): MemoirError | undefined;
  /** Called while the transaction can still be rolled back. An error from this method rolls it back. */
  prepare(batch: AnyBatch): void;
  /**
   * Called when the transaction has ended. Must not fail.
   *
   * @param version the engine's version after the transaction
   * @param bytes the approximate size of its rows and events
   * @param expiredBytes the part of `bytes` that is the deletion of expired rows
   */
  commit(batch: AnyBatch, version: number, bytes: number, expiredBytes?: number): void;
  /** Resolves when the batches committed so far are visible. @param own true if the last of them is the caller's */
  waitForPending(own: boolean): Promise<void>;
}

/** For stores in memory: a batch is in the log, and subscribers have received it, before `transact` returns. */
export class MemoryCommitter implements Committer {
  readonly pendingBatches: readonly AnyBatch[] = [];
  readonly pending = [];
  readonly reverts = 0;
  readonly counts = new CommitCounts();
  pendingBytes = 0;
  readonly #log: Log;
  readonly #feed: Feed;
  readonly #retention: Retention;

  constructor(log: Log, feed: Feed, retention: Retention) {
    this.#log = log;
    this.#feed = feed;
    this.#retention = retention;
  }

  get head(): number {
    return this.#log.head;
  }

  get lastAt(): number {
    return this.#log.lastAt;
  }

  get version(): number {
    return this.#retention.versions.at(this.#log.head);
  }

  find(offset: number): AnyBatch | undefined {
    return this.#log.find(offset);
  }

  generateId(): undefined {
    return undefined;
  }

  async waitForPending(): Promise<void> {
    // Nothing is ever pending.
  }

  prepare(batch: AnyBatch): void {
    this.#log.append([batch], { expect: this.#log.head });
  }

  commit(batch: AnyBatch, version: number, bytes: number): void {
    this.counts.add(batch, bytes);
    this.#retention.recordBatch(version, bytes, batch);
    this.#feed.drain();
    // A subscriber may read the past of the batch that it is given, so history is kept until all have returned.
    if (!this.#feed.draining) this.#retention.trim();
  }
}
