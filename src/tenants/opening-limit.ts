import { settlesWithin } from '../platform/async/settles-within.js';

const AT_ONCE = 16;
/** After this many ms, a store that is still opening stops counting against the limit, so it cannot block others. */
const SLOW_MS = 1000;

/**
 * Limits how many stores open at the same time. A burst would otherwise use up file descriptors, memory and the pool of
 * connections. Stores that are closing count too, so that they keep pace.
 */
export class OpeningLimit {
  readonly #waiting = new Set<() => void>();
  #running = 0;

  open<A>(work: () => Promise<A>): Promise<A> {
    if (this.#running < AT_ONCE) return this.count(work());
    return new Promise((resolve) => this.#waiting.add(() => resolve(this.count(work()))));
  }

  /** Counts work that is already running against the limit, without queueing it. */
  count<A>(running: Promise<A>): Promise<A> {
    this.#running++;
    void settlesWithin(SLOW_MS, running).then(() => this.#startNext());
    return running;
  }

  #startNext(): void {
    const [start] = this.#waiting;
    if (--this.#running >= AT_ONCE || start === undefined) return;
    this.#waiting.delete(start);
    start();
  }
}
