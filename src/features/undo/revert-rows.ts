import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { cloneData, freezePlain } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { equalRows, keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { AnyChange } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { TableState } from '../../projections/tables/table-state.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { chargeWrite } from '../../txn/writes/write-context.js';
import { deleteRows, uniqueViolation } from '../../txn/writes/write-row.js';
import { isExpired } from './expired-changes.js';
import { deletedByExpiry, isOrphan, type DeletionParts } from './expired-rows.js';

/** A row that a batch changed, with the values from before and after that batch. */
interface ChangedRow {
  readonly table: TableState;
  readonly key: Key;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/**
 * Gives the rows of a batch the values that they had before it. Unique indexes are checked when all rows are written:
 * the batch may have swapped keys, and no order of single statements would undo that. References are checked at the end
 * of the transaction, and rows that refer to a deleted one are not deleted: they are not of this batch.
 *
 * @param parts to find out how missing rows were deleted
 * @param changes those of the batch, in its order
 * @param offset the batch, for errors
 * @param expire deletes the rows that have expired since
 * @throws `Conflict` with the rows that have changed since, `UniqueViolation`, `RowInvalid`, `BatchTooLarge`
 */
export function revertRows(
  tx: OpenTransaction,
  parts: DeletionParts,
  changes: readonly AnyChange[],
  offset: number,
  expire: () => void,
): void {
  const rows = changes.map(({ table: name, key, before, after }): ChangedRow => {
    const table = tx.engine.tables.get(name)!;
    return { table, key: table.toPrimaryKey(key), before, after };
  });
  const different = rows.filter(({ table, key, after }) => {
    const row = table.rowByKey(key);
    return !equalRows(row, after) && (row !== undefined || !isExpired(table, after, tx.at));
  });
  const missing = different.filter(({ table, key }) => table.rowByKey(key) === undefined);
  const expiredWith = deletedByExpiry(parts, missing);
  const changed = different.filter((row) => !expiredWith.has(row));
  if (changed.length > 0) throw changedSinceError(offset, changed);
  for (const row of rows.toReversed()) revertRow(tx, row);
  tx.constraintChecks = 'end';
  expire();
  for (const { table, key } of expiredWith) {
    const row = table.rowByKey(key);
    if (row !== undefined && isOrphan(parts.related, table, row)) deleteRows(tx, table, [key]);
  }
  for (const { table, key } of rows) if (table.rowByKey(key) !== undefined) checkUniqueKeys(table, table.slotOf(key));
}

function revertRow(tx: OpenTransaction, { table, key, before }: ChangedRow): void {
  const slot = table.slotOf(key);
  if (before === undefined) {
    // It may have expired.
    if (table.rowByKey(key) === undefined) return;
    chargeWrite(tx, table, slot, undefined);
    tx.engine.remove(table, slot);
    return;
  }
  const row = normalForm(tx, table, before);
  table.prepare(row);
  table.checkKeyLength(row);
  chargeWrite(tx, table, slot, row);
  tx.engine.put(table, key, slot, row);
}

/** The definition may have become stricter since the row was written. */
function normalForm({ limits, development }: OpenTransaction, { name, definition }: TableState, before: Row): Row {
  try {
    // As for rows that callers pass, of which the smallest object counts as 8 bytes.
    const walk = new TraversalLimits('RowInvalid', 'RowTooLarge', limits.rowBytesMax / 8);
    // A Standard Schema gets a copy of what is in `base`. A codec would trust it.
    const isSchema = definition.validate !== definition.normalize;
    const row = definition.validate(before, walk, isSchema ? before : undefined) as Row;
    keepUnknownFields(before, row);
    if (development) freezePlain(row);
    return row;
  } catch (error) {
    throw toMemoirError(error, `a row of ${name}`, { table: name });
  }
}

function checkUniqueKeys(table: TableState, slot: number): void {
  const row = table.rows.at(slot)!;
  for (const index of table.registry.unique) {
    const conflict = index.findConflict(slot, row);
    if (conflict !== undefined)
      throw uniqueViolation(table, index.plan.name, conflict.key, table.rows.at(conflict.slot)!);
  }
}

function changedSinceError(offset: number, changed: readonly ChangedRow[]): MemoirError {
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
