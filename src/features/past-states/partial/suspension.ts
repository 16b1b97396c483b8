import { ignoreRejection, isThenable } from '../../../platform/async/promises.js';
import { continued, type Steps } from '../../../platform/async/steps.js';

/** Ends a run of a query that needs something which takes a wait. */
class NotLoaded extends Error {
  constructor() {
    super('this part of the past is being loaded; the query will run again, and the result of this run is ignored');
  }
}

/**
 * Lets a synchronous query ask for things that may take a wait, as React's Suspense does: if one does, the run is ended
 * by an exception, the work is completed, and the query runs again. It may catch the exception: its result is ignored.
 */
export class Suspension {
  #pending: Steps<unknown> | undefined;

  /** Does work within a run, if it needs no wait. A failure of the work fails the whole read. */
  now<A>(work: Steps<A>): A {
    if (this.#pending !== undefined) throw new NotLoaded();
    let step: IteratorResult<unknown, A>;
    try {
      step = work.next();
    } catch (error) {
      this.#pending = failing(error);
      throw error;
    }
    if (step.done === true) return step.value;
    // The run may go on for a while before somebody waits for it.
    if (isThenable(step.value)) ignoreRejection(step.value);
    this.#pending = continued(work, step);
    throw new NotLoaded();
  }

  /** Repeats a run until it has had all that it needs. */
  *repeat<A>(run: () => Steps<A>): Steps<A> {
    for (;;) {
      try {
        const result = yield* run();
        if (this.#pending === undefined) return result;
      } catch (error) {
        if (this.#pending === undefined) throw error;
      }
      const pending = this.#pending;
      this.#pending = undefined;
      yield* pending;
    }
  }
}

// oxlint-disable-next-line require-yield -- it fails when it is run
function* failing(error: unknown): Steps<never> {
  throw error;
}
