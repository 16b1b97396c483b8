import { guardRow } from '../../../codecs/values/row-guards.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import type { Redactor } from './redactor.js';
import { unknownFieldsOf } from '../../../codecs/values/unknown-fields.js';
import type { ErasedValues } from '../texts/old-texts.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import { COMMAND_IDS, systemTableOf, type SystemTable } from '../../../codecs/schema/table-roles.js';

/** Erases values from the copies of events, or in the rows of a projection that cannot be folded again. */
export function eraseCopies(tx: OpenTransaction, name: string, redactor: Redactor): void {
  const { engine } = tx;
  const table = engine.tables.get(name)!;
  const system = systemTableOf(table);
  for (const [slot, row] of Array.from(table.rows.entries())) {
    const key = row && table.keyOf(row);
    const copy = row && redactor.row(name, key, row, redactor.last);
    if (copy === row) continue;
    if (copy === undefined || table.findConflict(slot, copy) !== undefined) {
      engine.remove(table, slot);
      if (system?.keySuffix !== undefined) storeAgain(tx, system, redactor.copy(name, row!));
      if (name === COMMAND_IDS) tx.writer(name).put(redactor.copy(name, row!));
      continue;
    }
    guardRow(copy, tx.guards);
    table.prepare(copy);
    engine.put(table, key!, slot, copy);
  }
}

/** Redacts the values of undefined fields from a row whose defined fields were just erased. */
export function eraseUnknownValues(tx: OpenTransaction, erased: ErasedValues, redactor: Redactor): void {
  const { table } = erased;
  const key = table.toPrimaryKey(erased.key);
  const row = table.rowByKey(key);
  if (row === undefined || unknownFieldsOf(row) === undefined) return;
  const copy = redactor.row(table.name, erased.key, row, redactor.last - 1)!;
  if (copy === row) return;
  guardRow(copy, tx.guards);
  table.prepare(copy);
  tx.engine.put(table, key, table.slotOf(key), copy);
}

/** Reinserts a delivery or a timer under its redacted key, made unique, so that pending work is not lost. */
function storeAgain(tx: OpenTransaction, { name, primaryKey, keySuffix }: SystemTable, row: Row): void {
  const writer = tx.writer(name);
  const keyField = primaryKey[0]!;
  let key = row[keyField] as string;
  while (writer.has(key)) key += `:${row[keySuffix!] as number}`;
  writer.insert({ ...row, [keyField]: key });
}
