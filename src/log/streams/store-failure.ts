import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

/** For `Feed.failure`. Set that before `onError` gets the cause, since the handler may close the store. */
export function storeFailedError(cause: unknown): MemoirError {
  const message = `the store has failed, and gets no more batches until it is opened again: ${messageOf(cause)}`;
  return new MemoirError('StoreClosed', message, { reason: 'StoreFailed', cause });
}
