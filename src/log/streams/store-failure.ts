import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

/** The error for `Feed.failure`. Set that field before calling `onError`, since the handler may close the store. */
export function storeFailedError(cause: unknown): MemoirError {
  const message = `the store has failed, and gets no more batches until it is opened again: ${messageOf(cause)}`;
  return new MemoirError('StoreClosed', message, { reason: 'StoreFailed', cause });
}
