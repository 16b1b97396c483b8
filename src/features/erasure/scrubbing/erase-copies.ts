import { freezePlain } from '../../../codecs/values/plain-data.js';
import { DELIVERIES_TABLE } from '../../../codecs/evolution/event-rows.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import type { Scrubber } from './scrubber.js';
import { unknownFieldsOf } from '../../../codecs/values/unknown-fields.js';
import type { ErasedValues } from '../texts/old-texts.js';
import { TIMER_KEY, TIMERS_TABLE } from '../../../codecs/schema/timers-schema.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';

/** Replaces the old texts in the copies of events, or in the rows of a projection that cannot be folded again. */
export function eraseCopies(tx: OpenTransaction, name: string, scrubber: Scrubber): void {
  const { engine, development } = tx;
  const table = engine.tables.get(name)!;
  for (const [slot, row] of Array.from(table.rows.entries())) {
    const key = row && table.keyOf(row);
    const copy = row && scrubber.row(name, key, row, scrubber.last);
    if (copy === row) continue;
    if (copy === undefined || table.findConflict(slot, copy) !== undefined) {
      engine.remove(table, slot);
      if (name === DELIVERIES_TABLE) storeAgain(tx, name, scrubber.copy(name, row!), 'key', 'offset');
      if (name === TIMERS_TABLE) storeAgain(tx, name, scrubber.copy(name, row!), TIMER_KEY, 'serial');
      continue;
    }
    if (development) freezePlain(copy);
    table.prepare(copy);
    engine.put(table, key!, slot, copy);
  }
}

/** Erases what a row whose fields were just replaced still has of fields that are not defined. */
export function eraseUnknownValues(
  { engine, development }: OpenTransaction,
  erased: ErasedValues,
  scrubber: Scrubber,
): void {
  const { table } = erased;
  const key = table.toPrimaryKey(erased.key);
  const row = table.rowByKey(key);
  if (row === undefined || unknownFieldsOf(row) === undefined) return;
  const copy = scrubber.row(table.name, erased.key, row, scrubber.last - 1)!;
  if (copy === row) return;
  if (development) freezePlain(copy);
  table.prepare(copy);
  engine.put(table, key, table.slotOf(key), copy);
}

/**
 * Stores a delivery or a timer again, which had an old text in its key: what is due must not get lost.
 *
 * @param suffixField its value tells keys apart that are the same without the texts
 */
function storeAgain(tx: OpenTransaction, table: string, row: Row, keyField: string, suffixField: string): void {
  const writer = tx.writer(table);
  let key = row[keyField] as string;
  while (writer.has(key)) key += `:${row[suffixField] as number}`;
  writer.insert({ ...row, [keyField]: key });
}
