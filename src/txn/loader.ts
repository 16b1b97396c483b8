// What a transaction needs from a caller that can load old data from a shared log, and then begin it again.

import type { ConflictCheck } from '../engine/views/live/conflict-check.js';
import { MemoirError, type ErrorFields } from '../platform/errors.js';
import type { BatchSource } from './metadata/find-batch.js';
import type { StreamLoader } from './transaction.js';

/** The check of a query in `expect` against the batches after `since`. */
export interface QueryCheck {
  /** The object that the caller has given, which is the same in each attempt of a transaction. */
  readonly expectation: object;
  readonly since: number;
  readonly reads: ConflictCheck;
}

/** Gives a body old events, and the options `id` and `expect` old batches. A method throws if it needs a load. */
export interface Loader extends StreamLoader, BatchSource {
  /** Checks the batches up to `last`, which are no longer in memory. @throws `Conflict` */
  checkUpTo(last: number, check: QueryCheck): void;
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
