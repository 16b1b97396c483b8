// One queue of pending batches serves four modes:
// - Group commit: `#write` appends the batches that have gathered during the last append.
// - Synchronous: if nothing is pending, `prepare` appends the batch before the transaction returns.
// - Exclusive: a restore or an erasure runs after the pending batches, and later batches wait for it.
// - Shared: after a conflict or a timeout, pending batches are reverted, and the queue goes on.
//
// Invariants:
// - The pending batches follow the head of the log in memory without a gap. Only `#appended` moves them there.
// - At most one append or exclusive work runs at a time.
// - Callers learn their outcomes in the order of their calls.

import type { RetainedLog } from '../../log/history/retained-log.js';
import { detached } from '../../platform/async/async-context.js';
import { Cancellation, type Abort } from '../../platform/async/abort.js';
import { assert } from '../../platform/assert.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { AnyBatch } from '../../log/batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import type { Feed } from '../../log/memory/feed.js';
import type { MemoryLog } from '../../log/memory/memory-log.js';
import { timeLimitFor } from '../../log/stored/time-limit.js';
import type { Retention } from '../../engine/history/retention.js';
import type { StoreMetadata } from '../metadata/store-metadata.js';
import { generateId } from '../metadata/generated-id.js';
import {
  abortedError,
  commitError,
  logFailedError,
  timedOutError,
  toLogFailure,
  unansweredError,
} from './commit-errors.js';
import { CommitWaiters } from './commit-waiters.js';
import { CommitCounts, type Committer } from './committer.js';
import { bodyOf, encodingError } from './encode-batch.js';
import type { LogAppender } from './log-appender.js';
import type { HeadConfirmation, LogSharing } from './log-sharing.js';
import { nextGroup, PendingSize, type PendingBatch as Pending } from './pending-batch.js';

export interface CommitQueueParts {
  /** Appends to the stored log. */
  readonly appender: LogAppender;
  /** The log that readers see. It gets a batch once the batch is durable. */
  readonly log: MemoryLog & { keepBytes(body: Uint8Array, fingerprint: string): void };
  readonly retained: RetainedLog;
  readonly feed: Feed;
  readonly retention: Retention;
  /** The metadata of the durable batches. */
  readonly metadata: StoreMetadata;
  /** The encoding of the next batch. */
  readonly written: (next: AnyBatch) => BatchFormat;
  /** Creates 32 random hexadecimal digits. */
  readonly randomId: () => string;
  /** Transactions are refused while more encoded bytes than this are pending. Undefined for the default. */
  readonly pendingBytesMax: number | undefined;
  /** Only for a log that other processes write to, too. */
  readonly sharing?: LogSharing;
}

/**
 * Where transactions wait for the disk. Batches are appended to the durable log in groups, in order. Until a batch is
 * durable, only later transactions see it. When an append fails, the batches behind it are never written, and the queue
 * accepts no more.
 */
export class CommitQueue implements Committer {
  readonly #parts: CommitQueueParts;
  readonly #pending: Pending[] = [];
  readonly pending: Committer['pending'] = this.#pending;
  readonly #waiters: CommitWaiters;
  readonly #size: PendingSize;
  /** The encoded batch between `prepare` and `commit`. */
  #prepared: { readonly body: Uint8Array; readonly format: BatchFormat; readonly isAppended: boolean } | undefined;
  reverts = 0;
  /** How often `takeBack` has rejected callers. */
  takeBacks = 0;
  readonly counts = new CommitCounts();
  /** Call it when a confirmation is done, or has failed. */
  readonly settleWaiters = (): void => this.#waiters.settleReady();
  /** Called before each asynchronous append. */
  onAppending: () => void = () => {};
  /** Called after each durable group. */
  onAppended: (batches: number, bytes: number) => void = () => {};
  /** Called when a conflict has suspended the queue. Nothing is appended until `resume` is called. */
  onConflict: () => void = () => {};
  /** Set while groups are being appended, one after the other. Resolves when that ends. */
  writing: Promise<void> | undefined;
  /** False if batches were waiting when the last append ended. */
  #isAlone = true;
  /** Exclusive work that waits for the batches up to `after`, or runs. */
  #exclusive: { after: number; begin: () => void; cancel: (error: MemoirError) => void } | undefined;
  /** Resolves when the exclusive work that runs has ended. */
  #working: Promise<void> | undefined;
  #failure: MemoirError | undefined;
  /** Resolves when the group that is being appended is in the log, or has failed. */
  #appending: Promise<boolean> | undefined;
  /** True while batches of another process are being applied. */
  #isSuspended = false;
  /** The timeout error, set while an append is still running after its callers have given up. */
  #unanswered: MemoirError | undefined;

  constructor(parts: CommitQueueParts) {
    this.#parts = parts;
    this.#waiters = new CommitWaiters(parts.log);
    this.#size = new PendingSize(parts.pendingBytesMax);
  }

  get head(): number {
    return this.#pending.at(-1)?.batch.offset ?? this.#parts.log.head;
  }

  get lastAt(): number {
    return this.#pending.at(-1)?.batch.at ?? this.#parts.log.lastAt;
  }

  get version(): number {
    return this.#pending.at(-1)?.version ?? this.#parts.retention.versions.at(this.#parts.log.head);
  }

  get pendingBytes(): number {
    return this.#size.bytes;
  }

  get pendingBatches(): Iterable<AnyBatch> {
    return this.#pending.map(({ batch }) => batch);
  }

  find(offset: number): AnyBatch | undefined {
    const { retained: log } = this.#parts;
    return offset > log.head ? this.#pending[offset - log.head - 1]?.batch : log.find(offset);
  }

  /** Every batch in a durable log has an id, so that a caller who does not know its outcome can look for it. */
  generateId(): string {
    return generateId(this.#parts.randomId(), this.head + 1);
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** @throws `LogRefused` if the log has failed; `PendingFull` */
  checkWritable(): void {
    if (this.#failure !== undefined) throw logFailedError(this.#failure);
    if (this.#unanswered !== undefined) throw unansweredError(this.#unanswered);
    this.#size.check();
  }

  get bodyBytesMax(): number {
    return this.#parts.appender.caps.bodyBytesMax;
  }

  sizeError(batch: AnyBatch): MemoirError | undefined {
    return encodingError(batch, this.#parts.written(batch), this.bodyBytesMax);
  }

  prepare(batch: AnyBatch): void {
    const format = this.#parts.written(batch);
    const body = bodyOf(batch, format, this.#parts.appender.caps);
    this.#prepared = { body, format, isAppended: this.#appendSync(batch, body, format) };
  }

  /** Appends a batch at once, if the log can do that and nothing is pending. @throws `LogRefused`, `OutcomeUnknown` */
  #appendSync(batch: AnyBatch, body: Uint8Array, { schema }: BatchFormat): boolean {
    if (this.isBusy) return false;
    try {
      return this.#parts.appender.appendSync(body, schema);
    } catch (error) {
      this.#fail([], error);
      throw commitError(batch, this.#failure!);
    }
  }

  /** Whether a new batch has to wait for others, or for exclusive work. */
  get isBusy(): boolean {
    return this.#pending.length > 0 || this.#exclusive !== undefined;
  }

  commit(batch: AnyBatch, version: number, bytes: number, expiredBytes = 0): void {
    const { body, format, isAppended } = this.#prepared!;
    const pending = { batch, version, bytes, expiredBytes, body, format };
    this.#pending.push(pending);
    this.#size.add(pending);
    if (isAppended) detached(() => this.#appended([...this.#pending]));
    else this.#startWriting();
  }

  /**
   * Runs work on the durable log itself, after the batches that are pending now. Later batches wait until it has ended.
   * Only one such work at a time. If it rejects with `OutcomeUnknown`, the queue accepts no more.
   *
   * @throws (rejects) `LogRefused` or `Aborted` if the log fails before; what the work throws
   */
  async runExclusive(work: () => Promise<void>): Promise<void> {
    assert(this.#exclusive === undefined, 'exclusive work on the log runs one at a time');
    try {
      await new Promise<void>((resolve, reject) => {
        if (this.#failure !== undefined) return reject(logFailedError(this.#failure));
        this.#exclusive = { after: this.head, begin: resolve, cancel: reject };
        if (this.#isPaused() && !this.#isSuspended) resolve();
      });
      const working = work();
      this.#working = working.catch(() => undefined);
      await working;
    } catch (error) {
      if (error instanceof MemoirError && error.code === 'OutcomeUnknown') {
        this.#parts.sharing?.readAgain(error);
        this.#fail([], error);
      }
      throw error;
    } finally {
      this.#exclusive = undefined;
      this.#startWriting();
    }
  }

  /** Drops the pending batches, because a restore has replaced the state that they were made on. */
  discardPending(): void {
    this.#size.remove(this.#pending.splice(0));
    const message =
      'the store was restored before this transaction was in the log, so it was not committed: repeat it if it still ' +
      'applies';
    this.#waiters.rejectAll(() => new MemoirError('Aborted', message));
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  /** Stops appending until `resume`, and resolves when neither an append nor exclusive work is in progress. */
  async suspend(): Promise<void> {
    this.#isSuspended = true;
    await this.#appending;
    await this.#working;
  }

  resume(): void {
    this.#isSuspended = false;
    if (this.#isPaused()) this.#exclusive!.begin();
    this.#startWriting();
  }

  /** Reverts the pending batches and rejects the callers that wait for them or for a confirmation. */
  takeBack(createError: () => MemoirError): void {
    this.#revertFrom(0);
    this.#waiters.rejectAll(() => {
      this.takeBacks++;
      return createError();
    });
  }

  #revertFrom(index: number): void {
    const reverted = this.#pending.splice(index);
    this.#size.remove(reverted);
    // Exclusive work must not wait for batches that will not come.
    if (this.#exclusive !== undefined) this.#exclusive.after = Math.min(this.#exclusive.after, this.head);
    if (reverted.length === 0) return;
    this.reverts++;
    this.#parts.sharing!.revert(reverted.map(({ batch }) => batch));
  }

  /**
   * Accepts no more batches, because the log has reported a failure. A group that is being appended ends as the log
   * says; the batches behind it are never written.
   */
  handleLogFailure(failure: MemoirError): void {
    this.#failure ??= failure;
    if (this.writing === undefined) this.#fail([], failure);
  }

  #startWriting(): void {
    if (this.writing === undefined && this.#canWrite()) this.writing = detached(() => this.#write());
  }

  #canWrite(): boolean {
    return this.#pending.length > 0 && this.#failure === undefined && !this.#isSuspended && !this.#isPaused();
  }

  /** True when exclusive work can run, or runs: the log has every batch before it. */
  #isPaused(): boolean {
    return this.#exclusive !== undefined && this.#parts.log.head >= this.#exclusive.after;
  }

  /**
   * Resolves when all batches that are pending now are durable. Promises settle in the order of the calls.
   *
   * @param own true if the last of these batches is the caller's
   * @param confirmation a requested confirmation, to wait for that, too
   * @throws (rejects) `LogRefused` or `OutcomeUnknown` for the caller's own batch; `Aborted` if an earlier one failed
   */
  waitForPending(own: boolean, confirmation?: HeadConfirmation): Promise<void> {
    const ownBytes = own ? (this.#pending.at(-1)?.body.length ?? 0) : 0;
    // Always return a new promise: a shortcut with fewer microtasks would let this caller overtake earlier ones.
    return new Promise((resolve, reject) => {
      // While a group is being appended, a later caller must not hear of the failure before that group's callers.
      if (this.#failure !== undefined && this.writing === undefined) reject(logFailedError(this.#failure));
      else if (this.#unanswered !== undefined) reject(unansweredError(this.#unanswered));
      else if (this.#pending.length === 0 && this.#waiters.isEmpty && confirmation === undefined) resolve();
      else this.#waiters.add({ offset: this.head, ownBytes, confirmation, resolve, reject });
    });
  }

  /** Resolves when the append in progress has ended, even if no caller waits for it any more. */
  async whenAppended(): Promise<void> {
    await this.#appending;
  }

  async #write(): Promise<void> {
    const { appender, sharing } = this.#parts;
    await Promise.resolve(); // so that transactions made in the same turn join the first group
    while (this.#canWrite()) {
      if (sharing !== undefined) {
        await sharing.turn();
        if (!this.#canWrite()) break;
      }
      this.#appending = this.#append(nextGroup(this.#pending, appender.caps.bodyBytesMax, sharing));
      if (!(await this.#appending)) return;
    }
    this.writing = undefined;
    if (this.#failure !== undefined) this.#fail([], this.#failure);
    else if (this.#isPaused() && !this.#isSuspended) this.#exclusive!.begin();
  }

  /** Returns false if the log did not accept the group. */
  async #append(group: readonly Pending[]): Promise<boolean> {
    const { appender, sharing } = this.#parts;
    const answered = sharing && new Cancellation();
    if (answered !== undefined) void this.#giveUpAtTimeout(group, answered);
    this.onAppending();
    try {
      const bodies = group.map(({ body }) => body);
      await appender.append(bodies, group[0]!.format.schema, this.#isAlone);
    } catch (error) {
      this.writing = undefined;
      this.#fail(group, error);
      return false;
    } finally {
      answered?.abort();
      this.#unanswered = undefined;
    }
    this.#appended(group);
    return true;
  }

  /**
   * If the log has not answered in time, tells the callers of the group that its outcome is unknown, and those behind
   * it that they have failed. The group remains pending, because it may still be appended.
   */
  async #giveUpAtTimeout(group: readonly Pending[], answered: Abort): Promise<void> {
    const { appender, sharing } = this.#parts;
    const ms = timeLimitFor(group[0]!.body.length, appender.caps.bodyBytesMax, sharing!.timeoutMs);
    await platform.wait(ms, answered);
    // After a pause of the process, the answer may be waiting behind this timer.
    if (!answered.aborted) await platform.pause();
    if (answered.aborted) return;
    this.#unanswered = timedOutError(ms, sharing!.lastFailure());
    this.#revertFrom(group.length);
    this.#waiters.failAppend(group, this.#unanswered);
  }

  /** Makes a durable group visible, delivers it to subscribers, and resolves the callers that waited for it. */
  #appended(group: readonly Pending[]): void {
    const { log, feed, retention, metadata } = this.#parts;
    let size = 0;
    for (const { batch, version, bytes, body, format } of group) {
      log.append([batch], { expect: log.head });
      log.keepBytes(body, format.schema.fingerprint);
      retention.recordBatch(version, bytes, batch);
      metadata.apply(batch);
      this.counts.add(batch, body.length);
      size += body.length;
    }
    this.#pending.splice(0, group.length);
    this.#size.remove(group);
    this.#isAlone = this.#pending.length === 0;
    feed.drain();
    // Do not trim during delivery: a subscriber that has written may still read the state at its current batch.
    if (!feed.draining) retention.trim();
    this.#waiters.settleReady();
    this.onAppended(group.length, size);
  }

  /** Rejects the callers of pending batches. Unless the log is shared, the queue accepts no more batches. */
  #fail(group: readonly Pending[], error: unknown): void {
    const hasMoved = error instanceof LogMoved;
    const failure = hasMoved ? error : toLogFailure(error);
    if (this.#parts.sharing === undefined) {
      this.#failure = failure;
    } else {
      // Suspend only after a conflict, which proves that another block is coming. Otherwise the next append tells.
      if (hasMoved && !this.#isSuspended) this.onConflict();
      this.#isSuspended ||= hasMoved;
      this.#revertFrom(0);
    }
    this.#exclusive?.cancel(hasMoved ? failure : abortedError(failure));
    if (hasMoved) this.takeBack(() => failure);
    else this.#waiters.failAppend(group, failure);
  }
}
