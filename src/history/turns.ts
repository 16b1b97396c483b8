import { Cancellation } from '../platform/async/abort.js';
import type { Steps } from '../platform/async/steps.js';
import { platform } from '../platform/platform.js';

/** How often a reader that waits for its turn checks its abort signal, in ms. */
const WAKE_MS = 20;

/**
 * The queue of readers with a large load. Only the first may load. Concurrent reads of one state then load it once, and
 * the memory of loads does not add up.
 */
export class Turns {
  readonly #waiting = new Set<Cancellation>();

  /** Waits until the readers that came earlier are done, and returns the function that ends this turn. */
  *take(): Steps<() => void> {
    const turn = new Cancellation();
    const end = (): void => {
      this.#waiting.delete(turn);
      this.#waiting.values().next().value?.abort();
    };
    if (this.#waiting.add(turn).size === 1) return end;
    try {
      while (!turn.aborted) yield platform.wait(WAKE_MS, turn);
      return end;
    } catch (error) {
      end();
      throw error;
    }
  }
}
