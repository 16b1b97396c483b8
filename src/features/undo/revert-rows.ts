import { cloneData } from '../../codecs/values/plain-data.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { AnyChange } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { MergeParts } from '../merge/expired-rows.js';
import { versionsOf, type TheirChange } from '../merge/merge-changes.js';
import type { Versions } from '../merge/row-merger.js';
import { normalForm, writeRows } from '../merge/write-rows.js';

/**
 * Gives the rows of a batch the values that they had before it.
 *
 * @param changes those of the batch, in its order
 * @param offset the batch, for errors
 * @throws `Conflict` with the rows that have changed since, `UniqueViolation`, `RowInvalid`, `BatchTooLarge`
 */
export function revertRows(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly AnyChange[],
  offset: number,
): void {
  const rows = versionsOf(parts, tx, changes.map(inverse));
  const changed = rows.filter(({ base, ours }) => !equalRows(base, ours));
  if (changed.length > 0) throw changedSinceError(offset, changed);
  const writes = rows.toReversed().map(({ table, key, theirs, hasExpiredWithOthers }) => ({
    table,
    key,
    row: theirs && normalForm(tx, table, theirs),
    hasExpiredWithOthers,
  }));
  writeRows(parts, tx, writes);
}

/** The change that takes another back. */
export function inverse({ table, key, before, after }: AnyChange): TheirChange {
  return { table, key, before: after, after: before };
}

function changedSinceError(offset: number, changed: readonly Versions[]): MemoirError {
  const rows = changed.map(({ table, key }) => ({ table: table.name, key, row: cloneData(table.rowByKey(key)) }));
  const [{ table, key, row }] = rows as [(typeof rows)[0]];
  const others = rows.length === 1 ? '' : `, and ${rows.length - 1} more`;
  return new MemoirError(
    'Conflict',
    `batch ${offset} cannot be undone, because rows have changed since: ${table} ${key.map(show).join(', ')}` +
      `${others}. Undo the later batches first, or correct the rows in a transaction`,
    { reason: 'RowsChanged', offset, table, key, row, rows },
  );
}
