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
  { kind, value, refusal, original }: CallResult,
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
  // A reused id belongs to another command, so its refusal is no earlier outcome.
  const isRepeated = kind === 'repeated' && refusal?.reason !== 'IdReused';
  const batch = { index: original?.index ?? index, offset: original?.offset ?? offset };
  const entry = { ...batch, ...(isRepeated && { repeated: true as const }) };
  if (refusal === undefined) return { status: 'accepted', ...entry, value, call };
  const { code } = refusal;
  const text = cause?.message ?? refusal.message ?? code;
  return { status: 'rejected', ...entry, code, message: text, ...optionalDetails(refusal), call };
}
