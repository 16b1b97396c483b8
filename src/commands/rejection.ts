import { messageOf } from '../platform/error-message.js';
import { MemoirError, type ErrorCode } from '../platform/errors.js';
import { recognizeAcrossCopies } from '../platform/runtime/copies.js';
import type { Refusal } from './sessions/outcomes.js';

/**
 * Throw this error in a command handler to reject the command and roll back its writes. The answer of a state machine
 * has the code, message and data; a client of `serve` receives the code and data, but not the message. The server
 * withholds the message because it may mention rows that the user must not see. To send a text for the user, pass a
 * fourth argument, such as `{ userMessage: 'This ticket is already closed.' }`. Clients and the answers of a state
 * machine both get the `userMessage`.
 *
 * If a handler throws a `MemoirError`, such as `RowNotFound`, a client gets its `code`. For any other error, it gets
 * `CommandFailed`, and `onError` gets the error. A `UniqueViolation` also has `data`, such as
 * `{ table: 'users', fields: ['email'] }`, so that a form can mark the field. For this, the table needs an access rule
 * that hides none of these fields. `read: false` is enough.
 *
 * A rejection is the outcome of its command, so it has no `isRetryable`, even if its code is `Conflict`.
 *
 * @example
 * ```ts
 * import { Rejection } from 'memoir/commands';
 *
 * const rejection = new Rejection('TaskDone', 'the task is already done', { task: 't1' });
 * console.log(rejection.code, rejection.data); // TaskDone { task: 't1' }
 *
 * const full = new Rejection('Full', 'column 7 is at its limit', undefined, { userMessage: 'The column is full.' });
 * console.log(full.userMessage); // The column is full.
 * ```
 */
export class Rejection extends Error {
  static {
    recognizeAcrossCopies(this, 'Rejection');
  }

  override readonly name = 'Rejection';
  /** A text to show to the user. Unlike `message`, it leaves the server, unless it has more than 1,000 characters. */
  declare readonly userMessage?: string;
  /** Set by `run` of a store or a node if this is the stored rejection of an earlier call with the same `id`. */
  declare readonly repeated?: true;

  /**
   * @param code a machine-readable code of your choice, of up to 255 characters
   * @param message a human-readable explanation
   * @param data plain data for the proposer; it is not stored in the batch
   * @param options `userMessage`: a text to show to the user
   */
  constructor(
    readonly code: string,
    message: string,
    readonly data?: unknown,
    options?: { readonly userMessage?: string | undefined },
  ) {
    // No stack trace: nobody reads it, and capturing it takes longer than the command.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    if (options?.userMessage !== undefined) this.userMessage = options.userMessage;
  }
}

const rejections = /* @__PURE__ */ new WeakMap<object, Rejection>();

/**
 * Makes an error count as a rejection when it leaves a handler. It cannot be replaced earlier, because the outcome
 * rules decide that, and a decider does not know them.
 */
export function countAsRejection(error: Error, rejection: Rejection): void {
  rejections.set(error, rejection);
}

/** Undoes `countAsRejection`, and returns the rejection. */
export function takeRejection(error: unknown): Rejection | undefined {
  const rejection = rejections.get(error as object);
  rejections.delete(error as object);
  return rejection;
}

/** What a handler did wrong, by code. A caller gets no details, because they may name hidden rows. */
const HANDLER_MISTAKES: ReadonlyMap<string, string> = new Map([
  ['RowInvalid', 'wrote an invalid row, or a reference to a missing one'],
  ['UnknownField', 'wrote a field that the schema lacks'],
  ['MissingValue', 'wrote a row without a value for an index'],
  ['KeyInvalid', 'used an invalid key'],
  ['KeyChanged', 'changed a primary key'],
  ['HiddenFieldRemoved', 'wrote a whole row without the stored value of a hidden field'],
  ['EventInvalid', 'emitted an invalid event'],
  ['CommandFailed', 'threw an error'],
]);

/** Explains a refusal that has no message; undefined for a code of the program. */
export function explainRefusal(code: string): string | undefined {
  const mistake = HANDLER_MISTAKES.get(code);
  return (
    mistake && `The handler ${mistake}. The server reports the details of a bug to onError, by default on its console`
  );
}

/** What the caller of a command gets when a server has refused it. */
export function rejectionOfRefusal(command: string, refusal: Refusal): Rejection {
  const { code, data, userMessage } = refusal;
  const sentences = [`the server has refused the command ${command}: ${code}`, explainRefusal(code)];
  const message = refusal.message ?? sentences.filter(Boolean).join('. ');
  return new Rejection(code, message, data, { userMessage });
}

/** The index that caused a `UniqueViolation`. It is never part of a stored outcome. */
export interface ViolatedIndex {
  readonly table: string;
  readonly index: string;
}

export interface RejectionReason {
  readonly code: string;
  readonly message: string;
  readonly data?: unknown;
  readonly userMessage?: string;
  readonly violated?: ViolatedIndex;
  /** True for a store error that indicates a bug, as opposed to an expected one such as `Conflict`. */
  readonly isUnexpected?: boolean;
}

/** The code is stored in the batch, so its length is limited. */
const CODE_MAX = 255;

/** Limits `userMessage`, which is stored. A longer one is dropped: an erasure would miss a truncated name. */
const USER_MESSAGE_MAX = 1000;

/** Converts whatever a command threw to a rejection reason. Never throws, since every command needs an answer. */
export function rejectionReason(error: unknown): RejectionReason {
  try {
    const message = String(error instanceof Error ? error.message : error);
    if (error instanceof Rejection && isCode(error.code))
      return { code: error.code, message, data: error.data, ...userMessageOf(error) };
    if (error instanceof MemoirError)
      return {
        // This code is stored, and sent to other nodes and to clients, which know the failure as `OptionInvalid`.
        code: error.code === 'ReadAfterWrite' ? 'OptionInvalid' : error.code,
        message,
        ...violationOf(error),
        ...(!isRefusedWrite(error) && { isUnexpected: true }),
      };
    return { code: 'CommandFailed', message: message === '' ? messageOf(error) : message };
  } catch {
    return { code: 'CommandFailed', message: 'the command threw a value that cannot be converted to text' };
  }
}

/** Errors that commands can get in normal use, and that are therefore not reported to the operator. */
const REFUSED_WRITES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['Conflict', 'RowNotFound', 'UniqueViolation']);

export function isRefusedWrite(error: unknown): boolean {
  return error instanceof MemoirError && (REFUSED_WRITES.has(error.code) || error.reason === 'ReferenceViolation');
}

function violationOf({ code, table, index }: MemoirError): Pick<RejectionReason, 'violated'> {
  return code === 'UniqueViolation' && table !== undefined && index !== undefined ? { violated: { table, index } } : {};
}

function userMessageOf({ userMessage }: Rejection): Pick<RejectionReason, 'userMessage'> {
  const fits = typeof userMessage === 'string' && userMessage.length <= USER_MESSAGE_MAX;
  return fits ? { userMessage: userMessage.toWellFormed() } : {};
}

function isCode(code: unknown): boolean {
  return typeof code === 'string' && code.length <= CODE_MAX && code.isWellFormed();
}
