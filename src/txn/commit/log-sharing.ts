import type { AnyBatch } from '../../log/batch.js';
import type { MemoirError } from '../../platform/errors.js';

/** What the commit queue needs for a shared log. On such a log, the queue continues after a failed append. */
export interface LogSharing {
  /** Called before each append. Resolves when it is this process's turn. */
  readonly turn: () => Promise<void>;
  /** Reverts batches that will not be in the log, oldest first. */
  readonly revert: (batches: readonly AnyBatch[]) => void;
  /** Refuses appends until the log is read again, because it may no longer match the state in memory. */
  readonly readAgain: (cause: Error) => void;
  /** Whether a batch must be appended alone, because a group that contains it might be stored only in part. */
  readonly isSeparate: (offset: number) => boolean;
  /** Why the append in progress has not ended, if that is known. */
  readonly lastFailure: () => Error | undefined;
  /** The time after which callers no longer wait for an append, in ms. */
  readonly timeoutMs: number;
}

/**
 * Belongs to one call of a transaction on a log with many writers. An outcome without a batch may be based on old rows,
 * so the caller gets it only when the confirmation is done.
 */
export interface HeadConfirmation {
  /** True once this process is known to have every batch that was acknowledged before the call began. */
  readonly isDone: boolean;
  /** Set if the last request has failed, and the confirmation is not done. */
  readonly failure: MemoirError | undefined;
  /** Asks the database, unless a request is under way. Resolves when the confirmation is done, or has failed. */
  request(): Promise<void>;
}
