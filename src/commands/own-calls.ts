// The calls that a program makes itself, with `run` or a timer. Stores and nodes make them alike, so that an id
// stays valid when a store moves into a cluster.

import type { Abort } from '../platform/async/abort.js';
import { MemoirError, show } from '../platform/errors.js';
import { checkCommand } from '../txn/body-result.js';
import { callInfo } from './sessions/caller.js';
import type { AnyCommand, CommandRecordingOptions, EntryInfo } from './command-types.js';
import { hashOf } from './plain-hash.js';
import { refusePromise, type IdCall } from './run-once.js';

/** The user to whom these calls belong. */
export const NODE_USER = { id: 'memoir.node' };

/** Begins the id that a handler gets for a call without one. */
export const PLAIN_ID_PREFIX = 'memoir.run:';

const ID_LENGTH_MAX = 256;

/** The default time limit of a call, in ms. */
export const TIMEOUT_MS = 10_000;

export function unknownCommand(name: string, known: readonly string[]): MemoirError {
  const advice = known.length === 0 ? 'pass it in the option commands' : `the commands are ${known.join(', ')}`;
  return new MemoirError('OptionInvalid', `unknown command ${JSON.stringify(name)}: ${advice}`);
}

/** @throws `OptionInvalid`, `WaitAborted` */
export function checkCallLimits(timeoutMs: unknown, signal: Abort | undefined): void {
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
    throw new MemoirError('OptionInvalid', `timeoutMs must be above 0, got ${show(timeoutMs)}`);
  if (signal?.aborted === true) throw new MemoirError('WaitAborted', 'the call was aborted before it began');
}

/** @param input as the caller has passed it @throws `OptionInvalid` */
export function callWithId(
  name: string,
  command: AnyCommand,
  input: unknown,
  id: unknown,
  retentionMs: number,
): IdCall {
  if (typeof id !== 'string' || id === '' || id.length > ID_LENGTH_MAX || !id.isWellFormed())
    throw new MemoirError('OptionInvalid', `id must be a text of 1 to ${ID_LENGTH_MAX} characters, got ${show(id)}`);
  const { omit } = command.options as CommandRecordingOptions<unknown>;
  // An input with `omit` is not hashed, because even a stored digest of 16 bits could reveal a short secret.
  const digest = hashOf([name, omit === undefined ? input : null]) >>> 16;
  return { user: NODE_USER, retentionMs, id, digest };
}

/**
 * Runs a handler in an open transaction as `NODE_USER`, and returns its result. It stores no outcome.
 *
 * @param input a decoded input, which the handler may modify
 * @param id unique to this call, because `newId` and `idFor` derive their UUIDs from it
 * @param entry the position of the entry, in a state machine
 */
export function runInTransaction(
  tx: { readonly at: number },
  { handler }: Pick<AnyCommand, 'handler'>,
  input: unknown,
  id: string,
  entry?: Pick<EntryInfo, 'index' | 'term'>,
): unknown {
  const info = callInfo({ ...NODE_USER }, id, tx.at, entry?.index, entry?.term);
  return refusePromise(checkCommand(tx, handler(tx as never, input as never, info)));
}
