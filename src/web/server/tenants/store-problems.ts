import { MemoirError } from '../../../core/facade.js';
import { isStoreMissing, ProblemError, problemOf } from '../http/problems.js';

// None of these errors has the reason `RequestInvalid`, which would make a client discard its waiting commands.

export function noStoreError(): ProblemError {
  const detail = 'the user has no store for this request';
  return new ProblemError(403, { code: 'OptionInvalid', reason: 'Forbidden', detail, path: 'store' });
}

export function otherStoreError(): ProblemError {
  const detail = 'the request names another store than the one that the user has now';
  return new ProblemError(409, { code: 'Conflict', reason: 'StoreChanged', detail, path: 'store' });
}

/** With this reason, a client of any release keeps its rows and commands, and asks for a reload. */
export function unnamedStoreError(): ProblemError {
  const detail = 'the server has many stores, and the client names none: call connect({ url, store, … })';
  return new ProblemError(409, { code: 'OptionInvalid', reason: 'ClientTooOld', detail, path: 'store' });
}

export function badNameError(detail: string): ProblemError {
  return new ProblemError(400, { code: 'OptionInvalid', reason: 'StoreNameInvalid', detail, path: 'store' });
}

/** Ends a stream. It has no `retryAfter`, so that the client resumes at once. */
export function movedError(): ProblemError {
  return new ProblemError(503, { code: 'Aborted', detail: 'the store has moved or closed: resume the stream' });
}

/** Converts an error of `reach` for the caller. Only an unknown or invalid store name is the caller's fault. */
export function reachError(name: string, cause: unknown): ProblemError {
  if (isStoreMissing(cause)) {
    const missing = `there is no store ${name}`;
    return new ProblemError(404, { code: 'OptionInvalid', reason: 'StoreNotFound', detail: missing, path: 'store' });
  }
  const { code, status } = problemOf(cause);
  if (code === 'OptionInvalid' && (cause as { readonly path?: string }).path === 'name')
    return badNameError((cause as Error).message);
  const detail = code === 'StoreClosed' ? 'the process is stopping' : `the store ${name} cannot be opened`;
  const details = { code, detail };
  const isTooOld = cause instanceof MemoirError && cause.reason === 'ReleaseTooOld';
  if (isTooOld) return new ProblemError(503, { ...details, reason: 'ReleaseTooOld', retryAfter: 1 });
  if (status === 503 || code === 'LogLocked') return new ProblemError(503, { ...details, retryAfter: 1 });
  return Object.assign(new ProblemError(500, details), { cause });
}
