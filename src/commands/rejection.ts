import { MemoirError, messageOf } from '../entries/index.js';

/**
 * Throw this error in a command handler to reject the command and roll back its writes. The answer of a state machine
 * has the code, message and data; a client of `serve` receives only the code and data.
 *
 * @example
 * ```ts
 * import { Rejection } from 'memoir/commands';
 *
 * const rejection = new Rejection('TaskDone', 'the task is already done', { task: 't1' });
 * console.log(rejection.code, rejection.data); // TaskDone { task: 't1' }
 * ```
 */
export class Rejection extends Error {
  override readonly name = 'Rejection';

  /**
   * @param code a machine-readable code of your choice
   * @param message a human-readable explanation
   * @param data plain data for the proposer; it is not stored in the batch
   */
  constructor(
    readonly code: string,
    message: string,
    readonly data?: unknown,
  ) {
    // No stack trace: nobody reads it, and capturing it takes longer than the command.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
  }
}

export interface RejectionReason {
  readonly code: string;
  readonly message: string;
  readonly data?: unknown;
}

/** The code is stored in the batch, so its length is limited. */
const CODE_MAX = 255;

/** The reason in whatever a command threw. Never throws itself, since every command needs an answer. */
export function rejectionReason(error: unknown): RejectionReason {
  try {
    const message = String(error instanceof Error ? error.message : error);
    if (error instanceof Rejection && isCode(error.code)) return { code: error.code, message, data: error.data };
    if (error instanceof MemoirError) return { code: error.code, message };
    return { code: 'CommandFailed', message: message === '' ? messageOf(error) : message };
  } catch {
    return { code: 'CommandFailed', message: 'the command threw a value that cannot be converted to text' };
  }
}

function isCode(code: unknown): boolean {
  return typeof code === 'string' && code.length <= CODE_MAX && code.isWellFormed();
}
