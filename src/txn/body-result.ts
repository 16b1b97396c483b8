// A body fails by throwing. One that returns its failure, or the rest of its work, would commit what it has done so
// far, so it is refused. Entries of 0.12 commit, as they always have.

import { describeUnstarted, isLeft } from '../platform/async/callback-results.js';
import { MemoirError } from '../platform/errors.js';
import { PublicTransaction, type OpenTransaction } from './transaction.js';

/** Checks the result of a command's handler, which the body wraps. Returns it. @throws `ResultRefused` */
export function checkCommand(facade: object, result: unknown): unknown {
  return check(facade, 'the handler of a command', result, leftAfterWriteError);
}

/**
 * Checks the result of a step, such as an upgrade, that the batch records as done even if it has written nothing.
 *
 * @returns `result`
 * @throws `ResultRefused`
 */
export function checkStep(facade: object, subject: string, result: unknown): unknown {
  return check(facade, subject, result, leftError);
}

function check(facade: object, subject: string, result: unknown, errorOfLeft: typeof leftError): unknown {
  if (!isLeft(result) && describeUnstarted(result) === undefined) return result;
  const tx = PublicTransaction.openOf(facade as PublicTransaction);
  const error = unstartedError(tx, subject, result) ?? errorOfLeft(tx, subject, result);
  if (error !== undefined) throw error;
  return result;
}

export function unstartedError(tx: OpenTransaction, subject: string, result: unknown): MemoirError | undefined {
  const work = describeUnstarted(result);
  if (work === undefined || tx.rulesVersion < 1) return undefined;
  const message =
    `${subject} returned ${work}, so nothing was committed. Do the work before returning, or use ` +
    '`transactAsyncTask` from memoir/fp. To hand the value to the caller, return it inside an object';
  return new MemoirError('ResultRefused', message);
}

export function leftAfterWriteError(tx: OpenTransaction, subject: string, result: unknown): MemoirError | undefined {
  return isLeft(result) && !tx.isEmpty(tx.engine.changes(() => 0).length) ? leftError(tx, subject, result) : undefined;
}

function leftError(tx: OpenTransaction, subject: string, result: unknown): MemoirError | undefined {
  if (!isLeft(result) || tx.rulesVersion < 1) return undefined;
  const message =
    `${subject} returned a Left, so its writes were rolled back. Throw an error, or use memoir/fp: \`tryTransact\`, ` +
    '`transactTask`, `transactAsyncTask`, or `eitherHandler` for a command. To keep the writes, return the Left ' +
    'inside an object';
  return new MemoirError('ResultRefused', message, { cause: result.left });
}
