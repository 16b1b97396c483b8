import { ignoreRejection, SerialQueue } from '../../../core/facade.js';
import type { NodeState } from '../state/node-state.js';

/** The limit on queued bytes. Above it, calls block the consensus library again. */
const QUEUED_BYTES_MAX = 2 ** 26;

/**
 * Runs the calls of the consensus library one at a time. While one of them waits for the cluster, the library must not
 * block, because it may need its thread to start up or to vote. During such a wait, calls return once they are queued.
 */
export class ApplyQueue {
  readonly #state: NodeState;
  readonly #calls = new SerialQueue();
  #queuedBytes = 0;
  #isWaiting = false;
  /** Resolves the newest call of `run` early, to unblock the consensus library. */
  #release: (() => void) | undefined;

  constructor(state: NodeState) {
    this.#state = state;
  }

  get isFull(): boolean {
    return this.#queuedBytes > QUEUED_BYTES_MAX;
  }

  /** @param work must report its own failure, since its caller may have returned */
  run(bytes: number, work: () => Promise<void>): Promise<void> {
    const done = this.#calls.run(work);
    if (this.#isWaiting) this.#queuedBytes += bytes;
    if (this.#isWaiting && !this.isFull) return Promise.resolve(ignoreRejection(done));
    return new Promise((resolve, reject) => {
      this.#release = resolve;
      done.then(resolve, reject);
    });
  }

  /** Runs a call whose result the library needs. */
  ask<A>(work: () => A): Promise<A> {
    return this.#calls.run(() => Promise.resolve(work()));
  }

  /** Waits for the cluster without blocking the library. Call it inside `run`. @param what shown as `waitingFor` */
  async waitFor<A>(what: string, work: () => Promise<A>): Promise<A> {
    const state = this.#state;
    const waiting = { what };
    state.waiting = waiting;
    this.#isWaiting = true;
    this.#release?.();
    try {
      return await work();
    } finally {
      this.#isWaiting = false;
      this.#queuedBytes = 0;
      void this.ask(() => {
        if (state.waiting === waiting) state.waiting = undefined;
        state.changed.notify();
      });
    }
  }

  whenIdle(): Promise<void> {
    return this.#calls.whenIdle();
  }
}
