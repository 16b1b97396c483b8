import { setImmediate } from 'node:timers/promises';

import { TimeSlice } from '../../core/facade.js';

/** The longest time for which a search blocks the event loop, in ms. */
const TURN_MS = 5;
/** How long a request searches before it answers with what it has found, in ms. */
const REQUEST_MS = 60;

/** Limits the time of a search per request; the page requests the rest. Also yields to the event loop regularly. */
export class WorkLimit {
  /** True if the last call of `goOn` or `takeTurns` has let other work run. */
  hasPaused = false;
  readonly #elapsed: () => number;
  readonly #end: number;
  readonly #slice: TimeSlice;

  /** @param elapsed returns the time in milliseconds, from any origin */
  constructor(elapsed: () => number = () => performance.now()) {
    this.#elapsed = elapsed;
    this.#slice = new TimeSlice({ elapsed, pause: () => setImmediate() }, { dueMs: TURN_MS, strideMax: 1 });
    this.#end = elapsed() + REQUEST_MS;
  }

  get isOver(): boolean {
    return this.#elapsed() >= this.#end;
  }

  /** True if the search may go on. */
  async goOn(): Promise<boolean> {
    if (this.isOver) return false;
    return this.takeTurns();
  }

  /** Pauses if the time slice is over, but ignores the limit: for a search that cannot be resumed. Returns true. */
  async takeTurns(): Promise<true> {
    this.hasPaused = this.#slice.isDue();
    if (this.hasPaused) await this.#slice.pause();
    return true;
  }
}
