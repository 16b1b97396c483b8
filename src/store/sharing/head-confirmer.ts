// Confirms that a process has every batch that other processes acknowledged before a call began
// (docs/design/shared-logs-and-tenants.md#confirmed-outcomes).
//
// A transaction that writes nothing must ask the database whether its process has missed any batches. That request
// costs about as much as a small write, and concurrent transactions share one request. Fetching new batches before
// every transaction would be simpler, but transactions that do write would then need an extra round trip.
//
// Invariants:
// - Calls are numbered in the order in which they begin.
// - A sync or an append that succeeds confirms exactly the calls that began before it did.
// - One round runs at a time. The calls that ask while it runs share the next round.

import { detached } from '../../platform/async/async-context.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import type { MemoirError } from '../../platform/errors.js';
import { timedOutError, unconfirmedError } from '../../txn/commit/commit-errors.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';
import type { HeadConfirmation } from '../../txn/commit/log-sharing.js';

export interface HeadConfirmerParts {
  readonly queue: Pick<CommitQueue, 'writing' | 'settleWaiters'>;
  /** Resolves when this process has applied every block that was in the log at the call. */
  readonly sync: () => Promise<void>;
  readonly timeoutMs: number;
}

/** One attempt to confirm a group of calls. */
interface Round {
  /** The number of its newest call. */
  lastCall: number;
  failure?: MemoirError;
  ended?: Promise<void>;
}

export class HeadConfirmer {
  readonly #parts: HeadConfirmerParts;
  /** The number of the newest call. */
  #lastCall = 0;
  /** The calls up to this number are confirmed. */
  #confirmed = 0;
  /** The number of the newest call when the current append began. */
  #lastCallBeforeAppend = 0;
  #newestRound: Round | undefined;
  /** The round that has not started, which further calls can join. */
  #openRound: Round | undefined;
  #onConfirmed: (() => void) | undefined;

  constructor(parts: HeadConfirmerParts) {
    this.#parts = parts;
  }

  /** Call it when a transaction is called. Nothing is sent to the database until the confirmation is requested. */
  beginCall(): HeadConfirmation {
    return new CallConfirmation(this, ++this.#lastCall);
  }

  isConfirmed(call: number): boolean {
    return call <= this.#confirmed;
  }

  onAppendBegun(): void {
    this.#lastCallBeforeAppend = this.#lastCall;
  }

  /** The database accepts an append only at its head, so the process was not behind. */
  onAppendSucceeded(): void {
    this.#confirmUpTo(this.#lastCallBeforeAppend);
  }

  joinRound(call: number): Round {
    if (this.#openRound === undefined) {
      const round: Round = { lastCall: call };
      const previous = this.#newestRound?.ended;
      this.#openRound = round;
      this.#newestRound = round;
      round.ended = detached(() => this.#runWithTimeout(round, previous));
    }
    this.#openRound.lastCall = Math.max(this.#openRound.lastCall, call);
    return this.#openRound;
  }

  /** The time limit includes the wait for the previous round, so that no call waits longer than a write would. */
  async #runWithTimeout(round: Round, previous: Promise<void> | undefined): Promise<void> {
    const { queue, timeoutMs } = this.#parts;
    const running = this.#run(round, previous);
    try {
      if (!(await settlesWithin(timeoutMs, running))) throw timedOutError(timeoutMs, undefined);
      await running;
    } catch (error) {
      round.failure = unconfirmedError(error);
      queue.settleWaiters();
    }
  }

  async #run(round: Round, previous: Promise<void> | undefined): Promise<void> {
    const { queue, sync } = this.#parts;
    await previous;
    this.#openRound = undefined;
    // If batches are waiting, their append confirms the calls without a further request.
    while (queue.writing !== undefined && round.failure === undefined && !this.isConfirmed(round.lastCall))
      await Promise.race([queue.writing, new Promise<void>((resolve) => (this.#onConfirmed = resolve))]);
    if (round.failure !== undefined || this.isConfirmed(round.lastCall)) return;
    const lastCall = this.#lastCall;
    await sync();
    this.#confirmUpTo(lastCall);
  }

  #confirmUpTo(call: number): void {
    if (this.isConfirmed(call)) return;
    this.#confirmed = call;
    this.#parts.queue.settleWaiters();
    this.#onConfirmed?.();
    this.#onConfirmed = undefined;
  }
}

class CallConfirmation implements HeadConfirmation {
  readonly #confirmer: HeadConfirmer;
  readonly #call: number;
  #round: Round | undefined;

  constructor(confirmer: HeadConfirmer, call: number) {
    this.#confirmer = confirmer;
    this.#call = call;
  }

  get isDone(): boolean {
    return this.#confirmer.isConfirmed(this.#call);
  }

  get failure(): MemoirError | undefined {
    return this.isDone ? undefined : this.#round?.failure;
  }

  async request(): Promise<void> {
    if (this.isDone) return;
    if (this.#round === undefined || this.#round.failure !== undefined)
      this.#round = this.#confirmer.joinRound(this.#call);
    await this.#round.ended;
  }
}
