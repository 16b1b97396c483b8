import type { MemoirError } from '../../platform/errors.js';
import { outcomeUnknownError, refusedError } from './files/file-errors.js';

/** Whether the log in a folder has failed, and why. Its first failure ends all appends until it is opened again. */
export class LogFailure {
  readonly #dir: string;
  /** The first failure; undefined while the log has not failed. */
  first: { readonly cause: unknown } | undefined;
  /** Whether the log failed after the affected appends had been acknowledged. */
  isAfterAck = false;
  /** Whether a reset failed midway, so that the files may already be those of the new log. */
  isResetInDoubt = false;
  /** Receives a failure for which no append is waiting. */
  report: (error: MemoirError) => void = () => {};

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** Fails the log because acknowledged entries may be lost. */
  failAfterAck(cause: unknown): void {
    this.isAfterAck = true;
    if (this.first !== undefined) return;
    this.first = { cause };
    this.report(outcomeUnknownError(this.#dir, cause));
  }

  /** Fails the log because this writer has lost the folder, for example to another writer. */
  loseFolder(error: MemoirError): void {
    if (this.first !== undefined) return;
    this.first = { cause: error };
    this.report(error);
  }

  /** @throws the error of the current append */
  fail(code: 'LogRefused' | 'OutcomeUnknown', cause: unknown): never {
    this.first ??= { cause };
    const dir = this.#dir;
    if (code === 'LogRefused')
      throw refusedError(`the append to the log in ${dir} failed; open the log again`, cause, false);
    throw outcomeUnknownError(dir, cause);
  }

  /** The error for calls after a failure. */
  refusal(): MemoirError {
    return refusedError(`the log in ${this.#dir} failed earlier; open it again`, this.first!.cause, false);
  }
}
