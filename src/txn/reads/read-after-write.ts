import { MemoirError, type ErrorFields } from '../../platform/errors.js';

/**
 * The error for a read that would lack the writes of its own transaction. A handler can catch it and test its code, so
 * entries before rules version 3 get the code that they have always had.
 */
export function readAfterWriteError(rulesVersion: number, message: string, fields: ErrorFields): MemoirError {
  const code = rulesVersion < 3 ? 'OptionInvalid' : 'ReadAfterWrite';
  return new MemoirError(code, message, { reason: 'ReadAfterWrite', ...fields });
}
