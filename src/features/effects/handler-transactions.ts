import { checkHandled } from '../../platform/async/callback-results.js';
import type { Warn } from '../../platform/warnings.js';

/**
 * Warns of a handler that ends before its transaction: the delivery then counts as done even if the transaction fails.
 * Only transactions that begin before the handler's first `await` are known to be its own. Also fails a handler whose
 * result needs `effectTask`.
 */
export class HandlerTransactions {
  readonly #warn: Warn;
  /** The number of unsettled transactions of the handler that is on the call stack. */
  #current: { pending: number } | undefined;

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** Counts a transaction's promise as pending for the running handler. Returns the result for the caller. */
  track<A>(result: A): A {
    const current = this.#current;
    if (current === undefined || !(result instanceof Promise)) return result;
    current.pending++;
    // The caller gets the derived promise, so that a rejection which it ignores stays unhandled.
    return result.finally(() => current.pending--) as A;
  }

  async run(effect: string, event: string, handler: () => unknown): Promise<void> {
    const current = { pending: 0 };
    let result: unknown;
    this.#current = current;
    try {
      result = handler();
    } finally {
      this.#current = undefined;
    }
    checkHandled(await result, 'effectTask');
    if (current.pending === 0) return;
    const message = (): string =>
      `the handler for ${event} of the effect ${effect} has ended before its transaction, so the delivery counts as ` +
      'done even if the transaction fails. Await the transaction, or return it';
    this.#warn('WriteNotAwaited', { effect, event }, message);
  }
}
