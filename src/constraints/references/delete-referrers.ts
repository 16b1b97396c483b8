import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { referrers, type References, type TableReference } from './references.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { WriteContext } from '../../txn/writes/write-context.js';
import { removeRow, writeRow } from '../../txn/writes/write-row.js';
import { checkStability, needsStabilityCheck } from '../../txn/writes/stable-rows.js';
import { referrerError } from './check-references.js';

/**
 * Applies `onDelete` after a statement has deleted rows: recursively deletes or updates the referencing rows, then
 * checks that no reference to a deleted row remains.
 *
 * @param keys the primary keys of the deleted rows
 * @throws `RowInvalid` if a row still refers to a deleted one, and errors of writing
 */
export function deleteReferrers(
  tx: WriteContext,
  references: References,
  table: TableState,
  keys: readonly Key[],
): void {
  const { tables } = tx.engine;
  // A list instead of recursion: rows can refer to each other in chains of any length.
  const deleted = keys.map((key): DeletedRow => ({ table: table.name, key }));
  for (let i = 0; i < deleted.length; i++) {
    const { table: target, key } = deleted[i]!;
    for (const reference of references.to(target)) {
      if (reference.onDelete === 'restrict') continue;
      const referring = tables.get(reference.table)!;
      for (const slot of referrers(tables, reference, key)) {
        const row = referring.rows.at(slot)!;
        if (reference.onDelete === 'setNull') setNull(tx, referring, reference, slot, row);
        else {
          deleted.push({ table: referring.name, key: referring.keyOf(row) });
          removeRow(tx, referring, slot);
        }
      }
    }
  }
  for (const { table: target, key } of deleted) {
    for (const reference of references.to(target)) {
      if (reference.onDelete !== 'restrict' || reference.deferrable) continue;
      const error = referrerError(tables, reference, key);
      if (error !== undefined) throw error;
    }
  }
}

interface DeletedRow {
  readonly table: string;
  readonly key: Key;
}

function setNull(tx: WriteContext, table: TableState, { fields }: TableReference, slot: number, row: Row): void {
  const { name, definition } = table;
  const changed = { ...row, ...Object.fromEntries(fields.map((field) => [field, null])) };
  let normal: Row;
  try {
    // Validate the whole row again, since its codec may have a refinement across fields.
    normal = definition.validate(changed, new TraversalLimits('RowInvalid'), row) as Row;
  } catch (error) {
    throw toMemoirError(error, `a row of ${name}`, { table: name });
  }
  if (needsStabilityCheck(tx, table)) checkStability(table, { before: row, input: changed, output: normal });
  writeRow(tx, table, normal, table.keyOf(row), slot);
}
