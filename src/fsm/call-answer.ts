import type { RejectionReason } from '../commands/rejection.js';
import { optionalDetails, type CallResult } from '../commands/run-once.js';
import type { Answer } from './types.js';

/** Rolls back the transaction of a duplicate or out-of-order call, because its batch needs a different `meta`. */
export class NotRun extends Error {
  constructor(readonly result: CallResult) {
    super('the command was not run');
  }
}

/** The answer to an entry whose command comes from a server. */
export function answerOf(
  { kind, value, refusal }: CallResult,
  index: number,
  offset: number,
  cause?: RejectionReason,
): Answer<unknown> {
  const ofCause = {
    ...(cause?.violated && { violated: cause.violated }),
    ...(cause?.isUnexpected && { isUnexpected: true }),
  };
  const call = refusal === undefined ? { kind } : { kind, refusal, ...ofCause };
  if (kind === 'early')
    return { status: 'rejected', index, offset, code: 'Conflict', message: 'an earlier command is missing', call };
  if (refusal === undefined) return { status: 'accepted', index, offset, value, call };
  const { code } = refusal;
  const text = cause?.message ?? refusal.message ?? code;
  return { status: 'rejected', index, offset, code, message: text, ...optionalDetails(refusal), call };
}
