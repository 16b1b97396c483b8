import type { Subscriber } from 'rxjs';

import type { OnError } from './guarded-subscriber.js';

/**
 * Passes items to a subscriber, and never throws: a throwing finalizer, which RxJS runs inside of these calls, is
 * reported and must not affect other subscribers.
 */
export class SafeSink<A> {
  readonly #subscriber: Subscriber<never>;
  readonly #onError: OnError;
  readonly #project: (value: A) => unknown;

  constructor(subscriber: Subscriber<never>, onError: OnError, project: (value: A) => unknown = (value) => value) {
    this.#project = project;
    this.#subscriber = subscriber;
    this.#onError = onError;
  }

  get closed(): boolean {
    return this.#subscriber.closed;
  }

  /** A sink that passes the same subscriber what `project` makes of each item. */
  mapped<B>(project: (value: B) => A): SafeSink<B> {
    return new SafeSink(this.#subscriber, this.#onError, (value) => this.#project(project(value)));
  }

  next(value: A): void {
    try {
      this.#subscriber.next(this.#project(value) as never);
    } catch (thrown) {
      this.#onError(thrown);
    }
  }

  error(failure: unknown): void {
    try {
      this.#subscriber.error(failure);
    } catch (thrown) {
      this.#onError(thrown);
    }
  }

  complete(): void {
    try {
      this.#subscriber.complete();
    } catch (thrown) {
      this.#onError(thrown);
    }
  }
}
