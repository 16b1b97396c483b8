import { ValueError } from '../../../codecs/bytes/value-error.js';
import { messageOf } from '../../../platform/error-message.js';
import { MemoirError } from '../../../platform/errors.js';
import { hasCode } from '../host/disk.js';
import { SegmentError } from '../segments/segment-reader.js';
import { UNFINISHED } from './file-names.js';

const OWNER_ADVICE =
  'Run the program and the command line as the user who owns the folder. ' +
  'If another user, such as root, has written to it, restore the owner with `chown -R`';

/** Converts a fault in a file to an error; returns any other error unchanged. */
export function damagedError(error: unknown, file: string, offset: number): unknown {
  if (!(error instanceof ValueError)) return error;
  if (file.endsWith(UNFINISHED)) return unfinishedCopyError(file.slice(0, -UNFINISHED.length - 1));
  const byte = error instanceof SegmentError ? error.byte : 0;
  const why = error.cause === undefined ? '' : `: ${messageOf(error.cause)}`;
  const isNewer = error.code === 'FormatUnknown';
  const summary = `${file} ${error.message}${isNewer ? '' : `, at byte ${byte}, entry ${offset}${why}`}`;
  const advice = isNewer
    ? 'Open it with the version of memoir that wrote it, or a newer one'
    : 'Call `verify` for a full report, or `repair` to keep the valid entries';
  return new MemoirError(error.code, `${summary}. ${advice}`, {
    summary,
    file,
    byte,
    offset,
    ...(error.cause !== undefined && { cause: error.cause }),
  });
}

export function unfinishedCopyError(dir: string): MemoirError {
  const message = `a backup or restore into ${dir} has not finished: wait for it, or repeat it if it was interrupted`;
  return new MemoirError('Damaged', message, { file: `${dir}/${UNFINISHED}`, byte: 0 });
}

/** The error for a write that certainly did not happen. @param isRetryable false if the log has failed for good */
export function refusedError(what: string, cause: unknown, isRetryable = true): MemoirError {
  const advice = hasCode(cause, 'EACCES') ? `. ${OWNER_ADVICE}` : '';
  return new MemoirError('LogRefused', `${what}: ${messageOf(cause)}${advice}`, { cause, isRetryable });
}

/** The error for appends that may or may not be in the log. */
export function outcomeUnknownError(dir: string, cause: unknown): MemoirError {
  // A `MemoirError` already includes its own advice.
  const advice = cause instanceof MemoirError ? '' : '. Open it again to find out';
  const message = `the last appends to the log in ${dir} may be lost: ${messageOf(cause)}${advice}`;
  return new MemoirError('OutcomeUnknown', message, { cause });
}

/** Returns a MemoirError unchanged, and wraps any other error as `LogRefused`. */
export function toMemoirError(error: unknown, what: string): MemoirError {
  return error instanceof MemoirError ? error : refusedError(what, error);
}

/** Whether a file may be intact: another program blocks it, or the process lacks a permission or a resource. */
function isAccessError(error: unknown): boolean {
  return hasCode(error, 'EBUSY', 'EPERM', 'EACCES', 'EMFILE', 'ENFILE', 'ENOMEM');
}

/** Call before skipping an unreadable file as damaged. @throws `LogRefused` if the error does not show damage */
export function checkAccess(path: string, error: unknown): undefined {
  if (isAccessError(error)) throw unreadableError(path, error);
}

export function unreadableError(path: string, cause: unknown): MemoirError {
  // Not `Damaged`: callers would set the file aside.
  if (isAccessError(cause)) return refusedError(`cannot read ${path}`, cause);
  const message = `cannot read ${path}: ${messageOf(cause)}. Check the disk`;
  return new MemoirError('Damaged', message, { file: path, byte: 0, cause });
}

/** Describes a folder whose log ends before its newest snapshot. */
export function snapshotAheadText(snapshot: number, head: number): string {
  return `has a snapshot of offset ${snapshot}, but its log ends with entry ${head}: later entries were lost`;
}
