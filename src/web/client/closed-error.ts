import { MemoirError } from '../../core/facade.js';

export function closedError(): MemoirError {
  return new MemoirError('StoreClosed', 'the client is closed');
}
