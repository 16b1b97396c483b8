import { Observable, observable, type Subscriber } from 'rxjs';

import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { Warn } from '../../platform/warnings.js';

/**
 * An async iterator that RxJS can subscribe to, and that fails a resubscription. With a plain iterator, `from` would
 * complete the second subscription, so `retry` would end as if everything had been read. This works because `from`
 * prefers `Symbol.observable` to the iterator (innerFrom.ts in RxJS 7).
 */
export abstract class InteropIterator<A> implements AsyncIterableIterator<A> {
  readonly #warn: Warn;
  #isSpent = false;
  #refusals = 0;

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  abstract next(): Promise<IteratorResult<A, undefined>>;
  abstract return(): Promise<IteratorResult<A, undefined>>;

  [Symbol.asyncIterator](): this {
    return this;
  }

  // oxlint-disable-next-line typescript/no-deprecated -- `Symbol.observable`, or the text that RxJS uses without it
  [observable](): Observable<A> {
    return new Observable((subscriber) => {
      void (this.#isSpent ? this.#refuse() : this.#emit(subscriber)).catch((error: unknown) => subscriber.error(error));
      return () => (this.#isSpent = true);
    });
  }

  async #emit(subscriber: Subscriber<A>): Promise<void> {
    for await (const item of this) {
      subscriber.next(item);
      if (subscriber.closed) return;
    }
    subscriber.complete();
  }

  async #refuse(): Promise<never> {
    const message =
      'the iterator of `follow` can be subscribed to once. To retry, use `changes` with `name` or `initial`';
    // Warn and wait on repeated refusals: `retry` hides the error, and would otherwise spin at full CPU.
    if (this.#refusals++ > 0) this.#warn('SubscriptionStuck', {}, () => message);
    await (this.#refusals > 1 ? platform.wait(100) : platform.pause());
    throw new MemoirError('OptionInvalid', message);
  }
}
