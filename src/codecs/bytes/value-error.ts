import { messageOf } from '../../platform/error-message.js';
import { recognizeAcrossCopies } from '../../platform/runtime/copies.js';
import { MemoirError, show, type ErrorCode } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';

/**
 * A problem within a value. Each level that it passes through adds its field or index to `path`. The caller that knows
 * the table turns it into a `MemoirError` with `toMemoirError`.
 */
export class ValueError extends Error {
  static {
    recognizeAcrossCopies(this, 'ValueError');
  }

  readonly path: (string | number)[] = [];
  /** Advice that is not part of a stored message. See `errorWithHint`. */
  hint: string | undefined;

  constructor(
    readonly code: ErrorCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** Prepends a path segment to a `ValueError`; wraps any other error, such as that of a getter, in one. */
export function atPath(error: unknown, segment: string | number, code: ErrorCode): ValueError {
  if (error instanceof MemoirError) throw error;
  const wrapped =
    error instanceof ValueError
      ? error
      : new ValueError(code, `cannot be read: ${show(messageOf(error))}`, { cause: error });
  wrapped.path.unshift(segment);
  return wrapped;
}

/** Turns a `ValueError` into a `MemoirError`; `subject` names the whole value, e.g. `a row of tasks`. */
export function toMemoirError(error: unknown, subject: string, fields: { readonly table?: string } = {}): unknown {
  if (!(error instanceof ValueError)) return error;
  const path = error.path.length > 12 ? [...error.path.slice(0, 8), '…'].join('.') : error.path.join('.');
  const { code, cause, hint } = error;
  const message = `${subject}: ${path === '' ? 'it' : path} ${error.message}`;
  return errorWithHint(code, message, { ...fields, path, ...(cause !== undefined && { cause }) }, hint);
}
