import { Suspended } from '../../../query/facade.js';
import type { Steps } from '../../../core/facade.js';
import type { Row } from './policy.js';

interface Started {
  readonly steps: Steps<boolean>;
  resume: () => IteratorResult<unknown, boolean>;
  readonly onResult: (result: boolean) => void;
}

/**
 * Adapts generators, which can pause, to the tests of custom conditions. After a pause, the query engine retests the
 * outer rows before it reaches the paused test. So each call first finishes that test, and only one is ever running.
 */
export class SuspendingTests {
  #paused: Started | undefined;

  create(test: (row: Row) => Steps<boolean>): (row: unknown) => boolean {
    const resultsAfterPause = new Map<unknown, boolean>();
    return (row) => {
      this.#paused?.onResult(this.#proceed(this.#paused));
      const known = resultsAfterPause.get(row);
      if (known !== undefined) return known;
      const steps = test(row as Row);
      return this.#proceed({
        steps,
        resume: () => steps.next(),
        onResult: (result) => resultsAfterPause.set(row, result),
      });
    };
  }

  /** Call when the run has ended, so that a test which has paused releases what it holds. */
  end(): void {
    this.#paused?.steps.return(false);
    this.#paused = undefined;
  }

  /** @throws `Suspended` if the steps pause */
  #proceed(started: Started): boolean {
    const { steps } = started;
    this.#paused = undefined;
    const step = started.resume();
    if (step.done === true) return step.value;
    this.#paused = started;
    started.resume = () => steps.next();
    const until = (step.value as Promise<unknown> | undefined)?.then(
      (value) => void (started.resume = () => steps.next(value)),
      (error: unknown) => void (started.resume = () => steps.throw(error)),
    );
    // oxlint-disable-next-line typescript/only-throw-error -- it is no error, and needs no stack
    throw new Suspended(until);
  }
}
