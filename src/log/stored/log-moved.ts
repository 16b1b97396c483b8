import { MemoirError } from '../../platform/errors.js';
import { recognizeAcrossCopies } from '../../platform/runtime/copies.js';

/** Another process has appended to the log, so this one has to read its block before it can append. */
export class LogMoved extends MemoirError {
  static {
    recognizeAcrossCopies(this, 'LogMoved');
  }

  /** @param what the index of its block, or a message */
  constructor(what: number | string) {
    super('Conflict', typeof what === 'string' ? what : `another process has appended block ${what} to the log`);
  }
}
