import { cloneData } from '../../codecs/values/plain-data.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { AnyChange } from '../../log/batch.js';
import { replayedUpTo } from '../../log/system-catalog/replays.js';
import { MemoirError, show } from '../../platform/errors.js';
import { invertChange } from '../../engine/tables/diff.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { MergeParts } from '../merge/expired-rows.js';
import { versionsOf } from '../merge/merge-changes.js';
import type { Versions } from '../merge/row-merger.js';

/** @throws `Conflict` unless the rows are as these changes of the batch at `offset` have left them */
export function refuseChangedRows(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly AnyChange[],
  offset: number,
): void {
  if (offset <= replayedUpTo(tx.storedSequences)) throw correctedError(offset);
  const changed = versionsOf(parts, tx, changes.map(invertChange)).filter(({ base, ours }) => !equalRows(base, ours));
  if (changed.length > 0) throw changedSinceError(offset, changed);
}

/** The error for undoing a batch that a merged replay may have corrected, possibly by changing other rows. */
function correctedError(offset: number): MemoirError {
  const summary = `batch ${offset} cannot be undone, because a replay that may have corrected it has been merged`;
  const message = `${summary}. To take back only its own changes, pass \`merge: true\``;
  return new MemoirError('Conflict', message, { reason: 'RowsChanged', summary, offset, rows: [] });
}

function changedSinceError(offset: number, changed: readonly Versions[]): MemoirError {
  const rows = changed.map(({ table, key }) => ({ table: table.name, key, row: cloneData(table.rowByKey(key)) }));
  const [{ table, key, row }] = rows as [(typeof rows)[0]];
  const others = rows.length === 1 ? '' : `, and ${rows.length - 1} more`;
  const first = `${table} ${key.map(show).join(', ')}`;
  const summary = `batch ${offset} cannot be undone, because rows have changed since: ${first}${others}`;
  const message = `${summary}. Undo the later batches first, or keep their changes with \`merge: true\``;
  return new MemoirError('Conflict', message, { reason: 'RowsChanged', summary, offset, table, key, row, rows });
}
