// Copies a batch's internal rows and sequences to the fork, even if the rest of the batch is rejected.

import type { Row } from '../../../codecs/definitions/index-definition.js';
import { guardRow } from '../../../codecs/values/row-guards.js';
import { roleOf, type RoleSource } from '../../../codecs/schema/table-roles.js';
import { tupleOf, type AnyBatch } from '../../../log/batch.js';
import { isReplayMark } from '../../../log/system-catalog/replays.js';
import { isSetting, raiseSequence } from '../../../log/system-catalog/sequences.js';
import { isCounter } from '../../../log/system-catalog/timers.js';
import { isUpgradeProgress } from '../../../log/system-catalog/upgrade-progress.js';
import type { OpenTransaction } from '../../../txn/transaction.js';

export function copyBookkeeping(parts: RoleSource, tx: OpenTransaction, { changes, sequences }: AnyBatch): void {
  for (const { table, key, after } of changes)
    if (roleOf(parts, table).replay === 'copy') copyRow(tx, table, key, after);
  if (sequences === undefined) return;
  // The fork makes its own records of projections, effects and erasures.
  for (const [name, value] of Object.entries(sequences)) {
    if (isCounter(name) || isReplayMark(name)) raiseSequence(tx, name, value);
    else if (isSetting(name) || isUpgradeProgress(name)) tx.recordSequence(name, value);
  }
}

/** Puts or deletes a row of a system table, if the fork has the table. The store already validated the row. */
export function copyRow(tx: OpenTransaction, name: string, given: unknown, row: Row | undefined): void {
  const table = tx.engine.tables.get(name);
  if (table === undefined) return;
  const key = tupleOf(given);
  if (row === undefined) {
    if (table.rowByKey(key) !== undefined) tx.engine.remove(table, table.slotOf(key));
    return;
  }
  guardRow(row, tx.guards);
  table.prepare(row);
  tx.bytes += table.rowSize.of(row);
  tx.engine.put(table, key, table.slotOf(key), row);
}
