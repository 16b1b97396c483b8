import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { MemoirError } from '../../platform/errors.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { chargeWrite } from '../../txn/writes/write-context.js';
import { deleteRows, removeRow, uniqueViolation } from '../../txn/writes/write-row.js';
import { checkStability, needsStabilityCheck } from '../../txn/writes/stable-rows.js';
import { isOrphan, relatedTables, type MergeParts } from './expired-rows.js';
import { sizeLimitOf } from '../../txn/writes/write-context.js';

export interface RowWrite {
  readonly table: TableState;
  readonly key: Key;
  /** The row in normal form; undefined to delete the row. */
  readonly row: Row | undefined;
  /** True if the row was deleted by cascade from an expired row. It is restored only together with that row. */
  readonly hasExpiredWithOthers: boolean;
}

/**
 * Writes a set of rows at once. Unique indexes are checked after all rows are written, so that rows can swap keys.
 * References are checked at the end of the transaction. Deletions do not cascade, because a merge must not change rows
 * outside the set.
 *
 * @param violations in a dry run, collects each `UniqueViolation` instead
 * @throws `UniqueViolation`, `RowTooLarge`, `BatchTooLarge`; the transaction must then be rolled back
 */
export function writeRows(
  parts: MergeParts,
  tx: OpenTransaction,
  writes: readonly RowWrite[],
  violations?: MemoirError[],
): void {
  for (const write of writes) writeUnchecked(tx, write);
  tx.constraintChecks = 'end';
  if (parts.expirer.isActive) deleteExpired(parts, tx, writes);
  for (const { table, key } of writes)
    if (table.rowByKey(key) !== undefined) checkUniqueKeys(table, table.slotOf(key), violations);
}

/** Validates and copies a row, also a stored one: its definition may have become stricter. @throws `RowInvalid` */
export function normalForm(tx: OpenTransaction, table: TableState, given: Row): Row {
  const { name, definition } = table;
  try {
    // Use the same limit as for rows from callers: the maximum row size, at 8 bytes or more per object.
    const walk = new TraversalLimits('RowInvalid', 'RowTooLarge', tx.limits.rowBytesMax / 8);
    walk.sizeLimit = sizeLimitOf(tx);
    // Pass the row as `base` only for a Standard Schema, which validates a copy. A codec would trust `base` unchecked.
    const isSchema = definition.validate !== definition.normalize;
    const row = definition.validate(given, walk, isSchema ? given : undefined) as Row;
    if (needsStabilityCheck(tx, table))
      checkStability(table, { before: table.rowByKey(table.keyOf(row)), input: given, output: row });
    keepUnknownFields(given, row);
    guardRow(row, tx.guards);
    return row;
  } catch (error) {
    throw toMemoirError(error, `a row of ${name}`, { table: name });
  }
}

function writeUnchecked(tx: OpenTransaction, { table, key, row }: RowWrite): void {
  if (row === table.rowByKey(key)) return;
  const slot = table.slotOf(key);
  if (row === undefined) {
    removeRow(tx, table, slot);
    return;
  }
  table.prepare(row);
  table.checkKeyLength(row);
  chargeWrite(tx, table, slot, row);
  tx.engine.put(table, key, slot, row);
}

function deleteExpired(parts: MergeParts, tx: OpenTransaction, writes: readonly RowWrite[]): void {
  // Preserve `housekeeping`: `expire` marks all writes so far as housekeeping, which alone commits no batch.
  const { housekeeping } = tx;
  parts.expirer.expire(tx);
  tx.housekeeping = housekeeping;
  for (const { table, key, hasExpiredWithOthers } of writes) {
    const row = hasExpiredWithOthers ? table.rowByKey(key) : undefined;
    if (row !== undefined && isOrphan(relatedTables(parts), table, row)) deleteRows(tx, table, [key]);
  }
}

function checkUniqueKeys(table: TableState, slot: number, violations: MemoirError[] | undefined): void {
  const row = table.rows.at(slot)!;
  for (const index of table.registry.unique) {
    const conflict = index.findConflict(slot, row);
    if (conflict === undefined) continue;
    const error = uniqueViolation(table, index.plan.name, conflict.key, table.rows.at(conflict.slot)!);
    if (violations === undefined) throw error;
    violations.push(error);
  }
}
