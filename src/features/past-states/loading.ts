// A synchronous transaction cannot await reads from a shared log. So its caller makes an attempt, loads what was not in
// memory, and makes another. See docs/design/transactions.md#old-events.

import { MemoirError, type ErrorFields } from '../../platform/errors.js';

/** Keeps what was loaded from the log for the attempts of one transaction. */
export interface Loader {
  /** Calls `work`, which begins one transaction before it returns. If that misses old data, loads it. */
  attempt<A>(work: () => A): A | Loading;
  release(): void;
}

/** The result of an attempt that was rolled back, and whose old data is being loaded. */
export class Loading {
  /** @param ended resolves when the next attempt can begin, even if the load has failed */
  constructor(readonly ended: Promise<void>) {}
}

/** The errors that have aborted a transaction which then runs again. */
const misses = new WeakSet<object>();

/** True if an error is no outcome, because its transaction runs again once its old data is loaded. */
export function isMiss(error: unknown): boolean {
  return misses.has(error as object);
}

/** @param what the missing data, in the plural */
export function missError(what: string, fields?: ErrorFields): MemoirError {
  const error = new MemoirError('Aborted', `the transaction runs again once ${what} are loaded`, fields);
  misses.add(error);
  return error;
}
