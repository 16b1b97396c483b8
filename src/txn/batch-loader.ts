import type { ConflictCheck } from '../engine/views/live/conflict-check.js';
import type { BatchSource } from './metadata/find-batch.js';

/** The check of a query in `expect` against the batches after `since`. */
export interface QueryCheck {
  /** The object that the caller has given, which is the same in each attempt of a transaction. */
  readonly expectation: object;
  readonly since: number;
  readonly reads: ConflictCheck;
}

/**
 * Gives the options `id` and `expect` the batches that only a shared log has, for a caller that can load them and begin
 * the transaction again. Its methods throw if they need a load first.
 */
export interface BatchLoader extends BatchSource {
  /** Checks the batches up to `last`, which are no longer in memory. @throws `Conflict` */
  checkUpTo(last: number, check: QueryCheck): void;
}
