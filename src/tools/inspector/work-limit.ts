import { setImmediate } from 'node:timers/promises';

/** The longest time for which a search blocks the event loop, in ms. */
const TURN_MS = 5;
/** How long a request searches before it answers with what it has found, in ms. */
const REQUEST_MS = 60;

/**
 * Ends long searches in time: the page asks again for the rest. In between, the program that embeds the inspector runs.
 */
export class WorkLimit {
  readonly #elapsed: () => number;
  readonly #end: number;
  #turnEnd: number;

  /** @param elapsed returns the time in milliseconds, from any origin */
  constructor(elapsed: () => number = () => performance.now()) {
    this.#elapsed = elapsed;
    this.#turnEnd = elapsed() + TURN_MS;
    this.#end = elapsed() + REQUEST_MS;
  }

  /** True if the search may go on. */
  async goOn(): Promise<boolean> {
    if (this.#elapsed() >= this.#end) return false;
    return this.takeTurns();
  }

  /** For a search that cannot be continued, and so has to go on. Returns true. */
  async takeTurns(): Promise<true> {
    if (this.#elapsed() >= this.#turnEnd) {
      await setImmediate();
      this.#turnEnd = this.#elapsed() + TURN_MS;
    }
    return true;
  }
}
