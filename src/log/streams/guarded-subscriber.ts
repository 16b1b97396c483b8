import { Subscriber, type Observer } from 'rxjs';

import { isThenable } from '../../platform/async/promises.js';
import { MemoirError } from '../../platform/errors.js';

/** Called with every error that a subscriber throws. */
export type OnError = (error: unknown) => void;

/** The last subscriber of a chain. If the observer or a finalizer throws, it unsubscribes and reports the error. */
export class GuardedSubscriber<A> extends Subscriber<A> {
  readonly #observer: Partial<Observer<A>>;
  readonly #onError: OnError;
  /** True from the first error or completion on, also while the observer handles it. */
  #isDone = false;

  constructor(observer: Partial<Observer<A>>, onError: OnError) {
    super();
    this.#observer = observer;
    this.#onError = onError;
  }

  override next(value: A): void {
    if (!this.#isDone && !this.closed) this.#call(() => this.#observer.next?.(value));
  }

  override error(failure: unknown): void {
    if (this.#isDone || this.closed) return;
    this.#isDone = true;
    // Do not pass `StoreFailed` to `onError`: the store has already reported its failure.
    const isReported = failure instanceof MemoirError && failure.reason === 'StoreFailed';
    if (this.#observer.error) this.#call(() => this.#observer.error!(failure));
    else if (!isReported) this.#call(() => this.#onError(failure));
    this.#end();
  }

  override complete(): void {
    if (this.#isDone || this.closed) return;
    this.#isDone = true;
    this.#call(() => this.#observer.complete?.());
    this.#end();
  }

  #call(act: () => unknown): void {
    try {
      const outcome = act();
      // An async subscriber rejects later; unhandled, that would end the process.
      if (isThenable(outcome)) outcome.then(undefined, (thrown: unknown) => this.#fail(thrown));
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  #fail(thrown: unknown): void {
    this.#onError(thrown);
    this.#end();
  }

  #end(): void {
    try {
      this.unsubscribe();
    } catch (thrown) {
      this.#onError(thrown);
    }
  }
}
