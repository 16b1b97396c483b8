import { messageOf } from '../../platform/error-message.js';
import { MemoirError, withCallerId } from '../../platform/errors.js';
import type { AnyBatch } from '../../log/batch.js';

/** The error of a failed append: as the log reported it, or `OutcomeUnknown` for any other. */
export function toLogFailure(error: unknown): MemoirError {
  if (error instanceof MemoirError && (error.code === 'LogRefused' || error.code === 'OutcomeUnknown')) return error;
  return new MemoirError('OutcomeUnknown', `the log failed unexpectedly: ${messageOf(error)}`, { cause: error });
}

/** For a transaction whose batch was being written when the log failed. */
export function commitError(batch: AnyBatch, failure: MemoirError): MemoirError {
  const { id, offset } = batch;
  const fields = { offset, cause: failure, ...(id !== undefined && { id }) };
  if (failure.code === 'LogRefused') {
    const { isRetryable } = failure;
    return new MemoirError('LogRefused', `the log rejected the batch: ${failure.message}`, { ...fields, isRetryable });
  }
  const message =
    `the log may or may not have the batch: ${failure.message}. Repeat the transaction with its id; unless its ` +
    'log is shared, reopen the store first';
  return withCallerId(new MemoirError('OutcomeUnknown', message, fields), callerIdOf(batch));
}

export function callerIdOf({ id, hasGeneratedId }: Partial<AnyBatch>): string | undefined {
  return hasGeneratedId === true ? undefined : id;
}

/** For a transaction whose batch was pending behind the one that failed. */
export function abortedError(failure: MemoirError): MemoirError {
  return new MemoirError('Aborted', 'an earlier transaction failed, so this one was not committed', { cause: failure });
}

/** For a transaction that begins after the log has failed. */
export function logFailedError(failure: MemoirError): MemoirError {
  return new MemoirError('LogRefused', 'the log has failed, and the store is read-only until it is reopened', {
    cause: failure,
    isRetryable: false,
  });
}

/** For an append that takes too long. @param cause why its last attempt has failed */
export function timedOutError(ms: number, cause: Error | undefined): MemoirError {
  const message = `the log has not answered for ${ms} ms`;
  if (cause === undefined) return new MemoirError('OutcomeUnknown', message);
  return new MemoirError('OutcomeUnknown', `${message}: ${cause.message}`, { cause });
}

/** For a transaction that begins while the log does not answer. */
export function unansweredError(cause: MemoirError): MemoirError {
  return new MemoirError('LogRefused', 'the log does not answer at present: try again later', { cause });
}

/** For a write that the log has, if its claim has expired before the caller got the result. */
export function unclaimedError(cause: MemoirError): MemoirError {
  const message = `the write is in this log, but a takeover may lose it: ${cause.message}. Repeat it with its id`;
  return new MemoirError('OutcomeUnknown', message, { reason: 'ClaimExpired', cause });
}

/** For a transaction that has changed nothing, if it is unknown whether it has read the newest state. */
export function unconfirmedError(cause: unknown): MemoirError {
  const message =
    'the transaction changed nothing, but may have read old rows, and the head of the log could not be confirmed: ' +
    `${messageOf(cause)}. Try again later`;
  return new MemoirError('LogRefused', message, { reason: 'HeadUnconfirmed', cause });
}

/** Ends a transaction that finds nothing to do. Its caller takes that for an empty outcome, not for a failure. */
export class NothingToDo extends Error {}
