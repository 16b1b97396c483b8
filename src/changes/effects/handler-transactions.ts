// Makes the transactions that a handler starts part of its delivery, whether or not the handler awaits them.
//
// - The handler gets promises that notice `then`, `catch` and `await`. A rejection that has no such taker fails the
//   delivery, and does not reach the runtime.
// - A rejection can also pass into a promise that memoir does not see, such as that of an async callback of `forEach`.
//   Only the runtime knows whether that one is handled, so the delivery waits for a turn of the event loop.

import { AsyncScope } from '../../platform/async/async-context.js';
import { checkHandled } from '../../platform/async/callback-results.js';
import { onUnhandledRejection } from '../../platform/async/unhandled-rejections.js';
import { platform } from '../../platform/platform.js';

/** Created by the first delivery. All stores share it, since a handler may write to another store than its own. */
let scope: AsyncScope<HandlerTransactions> | undefined;

/** Replaces `scope` in a runtime without async contexts, until the handler's first `await`. */
let onStack: HandlerTransactions | undefined;

/** Wraps each public method that starts a transaction. */
export function trackWrite<A>(write: () => A): A {
  const transactions = scope?.value ?? onStack;
  return transactions === undefined ? write() : transactions.track(write);
}

/** @throws (rejects) the handler's error, or a rejection of one of its transactions that it has not handled */
export async function runHandler(handler: () => unknown): Promise<void> {
  const transactions = new HandlerTransactions();
  scope ??= new AsyncScope();
  await scope.run(transactions, async () => {
    if (scope?.value === undefined) onStack = transactions;
    const result = Promise.try(handler);
    onStack = undefined;
    try {
      checkHandled(await result, 'effectTask');
    } finally {
      await transactions.settle();
    }
    transactions.throwUnhandled();
  });
}

class HandlerTransactions {
  /** Resolves when all transactions so far have settled. */
  #settled: Promise<void> | undefined;
  /** A rejection without a promise is one that the runtime has reported. */
  readonly #rejections: { readonly error: unknown; readonly promise?: WatchedPromise<unknown> }[] = [];
  #stopListening: (() => void) | undefined;
  #hasEnded = false;

  track<A>(write: () => A): A {
    if (this.#hasEnded) return write();
    try {
      const result = write();
      if (!(result instanceof Promise)) return result;
      const earlier = this.#settled;
      this.#settled = result.catch(() => this.#listen()).then(() => earlier);
      return this.#watch(result) as A;
    } catch (error) {
      this.#listen();
      this.#settled ??= Promise.resolve();
      throw error;
    }
  }

  /** Also waits for the transactions that start when earlier ones end. */
  async settle(): Promise<void> {
    let awaited: Promise<void> | undefined;
    while (awaited !== this.#settled) {
      awaited = this.#settled;
      await awaited;
      await platform.pause();
    }
    this.#hasEnded = true;
    this.#stopListening?.();
  }

  throwUnhandled(): void {
    const unhandled = this.#rejections.find(({ promise }) => promise?.isHandled !== true);
    if (unhandled !== undefined) throw unhandled.error;
  }

  #listen(): void {
    this.#stopListening ??= onUnhandledRejection((error) => {
      if (scope?.value === this) this.#rejections.push({ error });
    });
  }

  #watch<A>(source: Promise<A>): Promise<A> {
    const promise = new WatchedPromise(source, (derived) => this.#watch(derived));
    source.catch((error: unknown) => {
      if (this.#hasEnded) return;
      this.#rejections.push({ error, promise });
      promise.hideFromRuntime();
    });
    return promise;
  }
}

type Watch = <A>(promise: Promise<A>) => Promise<A>;

/** Settles as another promise does. `await`, `catch` and `finally` all call `then` on a subclass of `Promise`. */
class WatchedPromise<A> extends Promise<A> {
  isHandled = false;
  readonly #watch: Watch;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** @param watch gets the promises that `then` returns */
  constructor(source: Promise<A>, watch: Watch) {
    super((resolve, reject) => void source.then(resolve, reject));
    this.#watch = watch;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- this is a promise
  override then<B = A, C = never>(
    onValue?: ((value: A) => B | PromiseLike<B>) | null,
    onError?: ((error: unknown) => C | PromiseLike<C>) | null,
  ): Promise<B | C> {
    this.isHandled = true;
    return this.#watch(super.then(onValue, onError));
  }

  hideFromRuntime(): void {
    void super.then(undefined, () => undefined);
  }
}
