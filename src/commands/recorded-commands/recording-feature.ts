import { recordBytes } from '../../log/batches/command-record.js';
import type { StoreParts } from '../../core/store-parts.js';
import type { PublicTransaction } from '../../txn/transaction.js';
import type { CommandRun } from './stored-record.js';

/** Counts records toward the size of the window. The limits of the transaction have been checked by then. */
export function addRecording({ transactions }: StoreParts): void {
  transactions.hooks.add('stamp', (tx) => {
    tx.bytes += recordBytes(tx.meta);
  });
}

/** Identifies the transaction that a body got. It may have ended, and may be from another copy of memoir. */
export function runOf(tx: object): CommandRun {
  const { offset, at, id } = (tx.constructor as typeof PublicTransaction).openOf(tx as PublicTransaction, 'indirect');
  return { offset, at, id };
}
