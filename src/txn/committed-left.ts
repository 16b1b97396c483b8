import { isLeft } from '../platform/async/callback-results.js';
import type { Warn } from '../platform/warnings.js';
import { PublicTransaction } from './transaction.js';

/**
 * Records that a command wrote data and then returned an fp-ts `Left`. Returns `result` unchanged. The transaction
 * cannot detect this itself: a server wraps the result, and writes an outcome even for a read-only command.
 */
export function noteCommandResult(facade: object, command: string, result: unknown): unknown {
  if (!isLeft(result)) return result;
  const tx = PublicTransaction.openOf(facade as PublicTransaction);
  const hasWrittenRows = tx.engine.savepoint > (tx.housekeeping?.writes ?? 0);
  if (hasWrittenRows || tx.changedSequences !== undefined || tx.batchEvents?.isEmpty === false)
    tx.leftReturnedBy = { command };
  return result;
}

/** @param command undefined for a plain transaction */
export function warnOfCommittedLeft(warn: Warn, offset: number, command: string | undefined): void {
  const subject = command === undefined ? 'a transaction' : `the command ${command}`;
  const adapter = command === undefined ? '`tryTransact`, `transactTask` or `transactAsyncTask`' : '`eitherHandler`';
  const message = (): string =>
    `${subject} returned a Left, but its writes were committed. To roll them back, use ${adapter} from memoir/fp. ` +
    'To keep them, return the Left inside an object';
  warn('LeftCommitted', { offset, ...(command !== undefined && { path: `commands.${command}` }) }, message);
}
