import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { continued, type Steps } from '../../platform/async/steps.js';

/** Aborts a run of a query that needs data which must be loaded asynchronously. */
class NotLoaded extends Error {
  constructor() {
    super('this part of the past is being loaded; the query will run again, and the result of this run is ignored');
  }
}

/**
 * Lets a synchronous query use data that may load asynchronously, like React's Suspense: an exception aborts the query,
 * the data are loaded, and the query runs again. If the query catches the exception, its result is ignored.
 */
export class Suspension {
  #pending: Steps<unknown> | undefined;

  /** Returns the result of `work` if it is synchronous, or else suspends the query. Its failure fails the read. */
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
    // Avoid an unhandled rejection: the query may continue for a while before the promise is awaited.
    if (isThenable(step.value)) ignoreRejection(step.value);
    this.#pending = continued(work, step);
    throw new NotLoaded();
  }

  /** Repeats `run` until it finishes without suspending. */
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
