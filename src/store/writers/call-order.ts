// The bodies of one process run in the order of their calls, also when they run again.
//
// - With many writers, a conflict rejects the attempts of all unfinished calls together, but each call notices that a
//   few microtasks later. So a conflict blocks all attempts until the next turn of the event loop. By then, every such
//   call is waiting here.
// - A call that has missed old data blocks all attempts until that is loaded, and waits here with its place. If the
//   log cannot be reached, the calls that have waited meanwhile fail at their first miss, so timeouts do not add up.

import type { OldData } from '../../history/old-data.js';
import { detached } from '../../platform/async/async-context.js';
import type { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';
import { Loading } from '../../txn/loader.js';

export interface CallOrderParts {
  readonly queue: Pick<CommitQueue, 'takeBacks'>;
  /** Resolves when the blocks that have caused a conflict are applied. If it rejects, the waiting calls do, too. */
  readonly whenResumed: () => Promise<void>;
  /** Resolves when bodies may run. */
  readonly whenReady: () => Promise<unknown>;
  /** True while a call runs that `whenReady` waits for. */
  readonly hasExclusiveCall: () => boolean;
}

const ONLY_WRITER: CallOrderParts = {
  queue: { takeBacks: 0 },
  whenResumed: () => Promise.resolve(),
  whenReady: () => Promise.resolve(),
  hasExclusiveCall: () => false,
};

interface WaitingCall {
  readonly place: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class CallOrder {
  readonly #parts: CallOrderParts;
  readonly #waiting: WaitingCall[] = [];
  #lastPlace = 0;
  /** The value of `queue.takeBacks` when all rejected calls were last known to be waiting here. */
  #takeBacks = 0;
  /** Set while a call loads old events or batches. */
  #loading: Promise<unknown> | undefined;
  /** The number of calls that wait, or were resolved and have yet to continue. */
  #queued = 0;
  /** Why the log has last refused a load, and the place of the newest call at that time. */
  #outage: { readonly error: MemoirError; readonly lastPlace: number } | undefined;

  constructor(parts = ONLY_WRITER) {
    this.#parts = parts;
  }

  /** True if earlier calls may have to run again. Check it with no `await` between the check and the attempt. */
  get isBlocked(): boolean {
    return this.#loading !== undefined || this.#hasConflict || this.#parts.hasExclusiveCall();
  }

  /** True if a call would overtake others unless it waits. */
  get hasQueuedCalls(): boolean {
    return this.#queued > 0;
  }

  get #hasConflict(): boolean {
    return this.#takeBacks !== this.#parts.queue.takeBacks;
  }

  nextPlace(): number {
    return ++this.#lastPlace;
  }

  /** Resolves when a call may make an attempt. Calls that wait together are resolved in the order of their places. */
  wait(place: number): Promise<void> {
    this.#queued++;
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ place, resolve, reject }) === 1) void detached(() => this.#release());
    });
  }

  /**
   * Makes an attempt. Returns undefined if it has missed old data: the caller must then call `wait` without an
   * `await` in between, and make another attempt.
   */
  attempt<A>(place: number, loader: OldData | undefined, work: () => Promise<A>): Promise<A> | undefined {
    if (loader === undefined) return work();
    if (this.#outage !== undefined && place <= this.#outage.lastPlace) loader.failure ??= this.#outage.error;
    const result = loader.attempt(work);
    if (!(result instanceof Loading)) return result;
    this.#loading = result.ended.finally(() => {
      this.#loading = undefined;
      if (loader.failure?.code === 'LogRefused') this.#outage = { error: loader.failure, lastPlace: this.#lastPlace };
    });
    return undefined;
  }

  /**
   * Makes attempts until one has missed no old data, for a writer that has no conflicts.
   *
   * @param isNested true for a call within a transaction, which must fail immediately
   */
  run<A>(loader: OldData | undefined, work: () => Promise<A>, isNested: boolean): Promise<A> {
    const place = this.nextPlace();
    const result = this.hasQueuedCalls && !isNested ? undefined : this.attempt(place, loader, work);
    return result ?? this.#runAfterWaiting(place, loader, work);
  }

  async #runAfterWaiting<A>(place: number, loader: OldData | undefined, work: () => Promise<A>): Promise<A> {
    try {
      for (;;) {
        do await this.wait(place);
        while (this.isBlocked);
        const result = this.attempt(place, loader, work);
        if (result !== undefined) return await result;
      }
    } finally {
      loader?.release();
    }
  }

  /** Calls `work` when the calls that are queued now have made their attempts. */
  afterQueuedCalls<A>(work: () => A): Promise<Awaited<A>> {
    return this.#runAfterWaiting(this.nextPlace(), undefined, async (): Promise<Awaited<A>> => await work());
  }

  async #release(): Promise<void> {
    const { queue, whenResumed, whenReady } = this.#parts;
    let calls: readonly WaitingCall[];
    try {
      do {
        if (this.#loading !== undefined) await this.#loading;
        if (this.#hasConflict) {
          const { takeBacks } = queue;
          await Promise.all([platform.pause(), whenResumed()]);
          this.#takeBacks = takeBacks;
        }
        await whenReady();
      } while (this.isBlocked);
      calls = this.#takeWaiting();
      for (const { resolve } of calls) resolve();
    } catch (error) {
      calls = this.#takeWaiting();
      for (const { reject } of calls) reject(error);
    }
    // The calls continue in the microtasks before this one.
    await Promise.resolve();
    this.#queued -= calls.length;
  }

  #takeWaiting(): readonly WaitingCall[] {
    return this.#waiting.splice(0).sort((a, b) => a.place - b.place);
  }
}
