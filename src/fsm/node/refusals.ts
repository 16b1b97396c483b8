import { MemoirError, messageOf } from '../../core/facade.js';

export const NO_LEADER = 'this node knows of no leader';
export const NO_ANSWER = 'the leader has not answered in time';

/** The advice for a node whose state cannot be repaired. */
export const REPLACE = 'Move the folders of the node and of its consensus library away, and let it join again';

/** The codes of the failures after which a call has certainly not run, and may run on another attempt. */
const NOT_RUN: readonly string[] = ['LogRefused', 'Aborted', 'PendingFull', 'StoreClosed'];

export function refused(why: string): MemoirError {
  return new MemoirError('LogRefused', why);
}

/** The error may be of a consensus library. */
export function isRefusal(error: unknown): boolean {
  return (error as { readonly code?: unknown } | undefined)?.code === 'LogRefused';
}

export function wasNotRun(error: unknown): boolean {
  return error instanceof MemoirError && NOT_RUN.includes(error.code);
}

/**
 * The error for a failure after a change that may be committed. It is never `LogRefused`, which would deny that.
 *
 * @param what says what has changed
 */
export function failureAfter(what: string, cause: unknown): unknown {
  return isRefusal(cause) ? new MemoirError('OutcomeUnknown', `${what}, but ${messageOf(cause)}`, { cause }) : cause;
}

/** The error of a call that has timed out. It blames the leader, unless a deploy is the cause. */
export function noLeader(what: string, cause: unknown): MemoirError {
  if (cause instanceof MemoirError && cause.message.startsWith(what)) return cause;
  const why = cause === undefined ? 'this node has not caught up with the leader in time' : messageOf(cause);
  const reason = cause instanceof MemoirError && cause.reason === 'ReleaseInactive' ? cause.reason : 'NoLeader';
  return new MemoirError('LogRefused', `${what}: ${why}`, { reason, cause });
}
