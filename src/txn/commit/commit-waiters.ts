// Invariants:
// - Callers are settled in the order of their calls, in one turn of the event loop or in several.
// - A caller whose batches are durable never gets the error of a later batch.

import { detached } from '../../platform/async/async-context.js';
import type { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { abortedError, commitError, unconfirmedError } from './commit-errors.js';
import type { HeadConfirmation } from './log-sharing.js';
import type { PendingBatch } from './pending-batch.js';

/**
 * One turn of the event loop resolves the callers of about this many bytes of batches. Most callers begin their next
 * transaction immediately, and the garbage collector does its work in proportion to what they allocate.
 */
const TURN_BYTES = 2 ** 15;

/** A caller that waits for the batches up to an offset. */
export interface Waiter {
  readonly offset: number;
  /** The encoded size of the batch at the offset if that batch is the caller's own, and otherwise 0. */
  readonly ownBytes: number;
  /** Set if the caller also waits for the head of a shared log to be confirmed. */
  readonly confirmation: HeadConfirmation | undefined;
  readonly resolve: () => void;
  readonly reject: (error: MemoirError) => void;
}

/** The callers that wait in a commit queue. */
export class CommitWaiters {
  readonly #waiters: Waiter[] = [];
  /** Has the durable batches. */
  readonly #log: { readonly head: number };
  #isTurnScheduled = false;

  constructor(log: { readonly head: number }) {
    this.#log = log;
  }

  get isEmpty(): boolean {
    return this.#waiters.length === 0;
  }

  add(waiter: Waiter): void {
    this.#waiters.push(waiter);
  }

  /** Settles the callers that have nothing more to wait for. If they are many, some are left to later turns. */
  settleReady(): void {
    if (this.#isTurnScheduled) return;
    let count = 0;
    for (let bytes = 0; bytes < TURN_BYTES && this.#isReady(count); count++) bytes += this.#waiters[count]!.ownBytes;
    // One splice for all waiters: each `shift` would move thousands of elements.
    for (const { confirmation, resolve, reject } of this.#waiters.splice(0, count)) {
      if (confirmation?.isDone === false) reject(confirmation.failure!);
      else resolve();
    }
    if (!this.#isReady(0)) return;
    this.#isTurnScheduled = true;
    void detached(() => this.#settleInNextTurn());
  }

  /** Settles all callers after the state has changed. Those whose outcome may be invalid get the error. */
  rejectAll(createError: () => MemoirError): void {
    let error: MemoirError | undefined;
    this.#settleAll(() => (error ??= createError()));
  }

  /** Settles all callers after an append has failed. Its own callers get the log's error, and later ones `Aborted`. */
  failAppend(group: readonly PendingBatch[], failure: MemoirError): void {
    const first = group[0]?.batch.offset ?? 0;
    this.#settleAll(({ offset, ownBytes }) => {
      if (offset <= this.#log.head) return unconfirmedError(failure);
      const found = ownBytes > 0 ? group[offset - first] : undefined;
      return found === undefined ? abortedError(failure) : commitError(found.batch, failure);
    });
  }

  #settleAll(errorFor: (waiter: Waiter) => MemoirError): void {
    for (const waiter of this.#waiters.splice(0)) {
      if (waiter.offset <= this.#log.head && waiter.confirmation?.isDone !== false) waiter.resolve();
      else waiter.reject(errorFor(waiter));
    }
  }

  #isReady(index: number): boolean {
    const waiter = this.#waiters[index];
    if (waiter === undefined || waiter.offset > this.#log.head) return false;
    const { confirmation } = waiter;
    return confirmation === undefined || confirmation.isDone || confirmation.failure !== undefined;
  }

  async #settleInNextTurn(): Promise<void> {
    await platform.pause();
    this.#isTurnScheduled = false;
    this.settleReady();
  }
}
