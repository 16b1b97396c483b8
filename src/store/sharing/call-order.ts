// With many writers, the bodies of one process run in the order of their calls, also when they run again.
//
// A conflict rejects the attempts of all unfinished calls together, but each call notices that a few microtasks later.
// So a conflict blocks all attempts until the next turn of the event loop. By then, every such call is waiting here.

import { detached } from '../../platform/async/async-context.js';
import { platform } from '../../platform/platform.js';
import type { CommitQueue } from '../../txn/commit/commit-queue.js';

export interface CallOrderParts {
  readonly queue: Pick<CommitQueue, 'takeBacks'>;
  /** Resolves when the blocks that have caused a conflict are applied. If it rejects, the waiting calls do, too. */
  readonly whenResumed: () => Promise<void>;
  /** Resolves when bodies may run. */
  readonly whenReady: () => Promise<unknown>;
}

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

  constructor(parts: CallOrderParts) {
    this.#parts = parts;
  }

  /** True if earlier calls may have to run again. Check it with no `await` between the check and the attempt. */
  get isBlocked(): boolean {
    return this.#takeBacks !== this.#parts.queue.takeBacks;
  }

  nextPlace(): number {
    return ++this.#lastPlace;
  }

  /** Resolves when a call may make an attempt. Calls that wait together are resolved in the order of their places. */
  wait(place: number): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ place, resolve, reject }) === 1) void detached(() => this.#release());
    });
  }

  async #release(): Promise<void> {
    const { queue, whenResumed, whenReady } = this.#parts;
    try {
      do {
        if (this.isBlocked) {
          const { takeBacks } = queue;
          await Promise.all([platform.pause(), whenResumed()]);
          this.#takeBacks = takeBacks;
        }
        await whenReady();
      } while (this.isBlocked);
      for (const { resolve } of this.#takeWaiting()) resolve();
    } catch (error) {
      for (const { reject } of this.#takeWaiting()) reject(error);
    }
  }

  #takeWaiting(): readonly WaitingCall[] {
    return this.#waiting.splice(0).sort((a, b) => a.place - b.place);
  }
}
