// A body fails by throwing. One that returns its failure, or the rest of its work, would commit what it has done so
// far, so it is refused. Entries under rules version 0 commit.

import { findUnfinished, type Unfinished } from '../platform/async/callback-results.js';
import { MemoirError } from '../platform/errors.js';
import { PublicTransaction, type OpenTransaction } from './transaction.js';

/** Checks the result of a command's handler, which the body wraps. Returns it. @throws `ResultRefused` */
export function checkCommand(facade: object, result: unknown): unknown {
  return check(facade, 'the handler of a command', result, bodyError);
}

/**
 * Checks the result of a step, such as an upgrade, that the batch records as done even if it has written nothing.
 *
 * @returns `result`
 * @throws `ResultRefused`
 */
export function checkStep(facade: object, subject: string, result: unknown): unknown {
  return check(facade, subject, result, stepError);
}

function check(facade: object, subject: string, result: unknown, errorOf: typeof stepError): unknown {
  const found = findUnfinished(result);
  const error = found && errorOf(PublicTransaction.openOf(facade as PublicTransaction, 'indirect'), subject, found);
  if (error !== undefined) throw error;
  return result;
}

/** A body may return a `Left` if it has left nothing to commit. */
export function bodyError(tx: OpenTransaction, subject: string, found: Unfinished): MemoirError | undefined {
  const isHarmless = found.failure !== undefined && tx.isEmpty(tx.engine.changes(() => 0).length);
  return isHarmless ? undefined : stepError(tx, subject, found);
}

function stepError(tx: OpenTransaction, subject: string, found: Unfinished): MemoirError | undefined {
  if (tx.rulesVersion < 1) return undefined;
  const advice = found.failure === undefined ? AFTER_UNSTARTED : AFTER_LEFT;
  return new MemoirError('ResultRefused', `${subject} returned ${found.description}, ${advice}`, found.failure);
}

const AFTER_UNSTARTED =
  'so nothing was committed. Do the work before returning, or use `transactAsyncTask` from memoir/fp. To hand the ' +
  'value to the caller, return it inside an object';

const AFTER_LEFT =
  'so its writes were rolled back. Throw an error, or use memoir/fp: `tryTransact`, `transactTask`, ' +
  '`transactAsyncTask`, or `eitherHandler` for a command. To keep the writes, return the Left inside an object';
