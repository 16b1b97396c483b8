// Hints are advice that is appended to an error's message, but never stored. Before rules version 3, a state machine
// stores the message in a parked timer, so it must never change. New advice for errors in folds must be a hint.

import { messageOf } from './error-message.js';
import { MemoirError, type ErrorCode, type ErrorFields } from './errors.js';
import { sharedWeakMap } from './runtime/copies.js';

const hints = sharedWeakMap<Error, string>('hints');

/** Limits the walk along `cause`, which can form a cycle. */
const CAUSES_MAX = 16;

/** An error whose message ends with the hint, if there is one. */
export function errorWithHint(code: ErrorCode, message: string, fields: ErrorFields, hint?: string): MemoirError {
  if (hint === undefined) return new MemoirError(code, message, fields);
  const error = new MemoirError(code, `${message}. ${hint}`, fields);
  hints.set(error, `. ${hint}`);
  return error;
}

/** The message of an error without its hint, and without those of the causes that it quotes. */
export function messageWithoutHints(error: unknown): string {
  let message = messageOf(error);
  try {
    for (let cause = error, depth = 0; cause instanceof Error && depth < CAUSES_MAX; cause = cause.cause, depth++)
      message = message.replace(hints.get(cause) ?? '', '');
  } catch {
    // A thrown proxy may itself throw when it is inspected.
  }
  return message;
}
