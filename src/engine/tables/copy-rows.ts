import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { TableState } from './table-state.js';
import type { Engine } from './engine.js';

/** Loads the rows that other tables had at a version into an empty engine. Both share the row objects. */
export function copyRows(from: Engine['tables'], version: number, engine: Engine): void {
  for (const _ of copyRowsInSteps(from, version, engine));
}

/** Rows per step. */
const COPIED_ROWS = 64;

/** Copies rows in steps. The source tables can be written between steps, as long as the version is pinned. */
export function* copyRowsInSteps(from: Engine['tables'], version: number, engine: Engine): Generator<undefined> {
  engine.begin();
  // A copy that fails halfway has slots that are neither loaded nor free.
  engine.isIntact = false;
  for (const [name, table] of engine.tables) {
    const source = from.get(name);
    // A table that was added later had no rows.
    if (source === undefined) continue;
    const keepsSlots = canKeepSlots(source, version, table);
    if (keepsSlots) table.copySlots(source);
    // Slots that are added between steps have no row at the version.
    const { length } = source.rows;
    for (let first = 0; first < length; first += COPIED_ROWS) {
      yield;
      copySlotRange({ source, version, engine, table, keepsSlots }, first, Math.min(length, first + COPIED_ROWS));
    }
    if (table.slotByKey.size > table.rowCountAt(Infinity))
      table.slotByKey.retain((slot) => table.rows.at(slot) !== undefined);
  }
  engine.endTransaction();
  engine.isIntact = true;
}

/** A copy that keeps the slots hashes no key again. It would waste memory if most slots are empty. */
function canKeepSlots(source: TableState, version: number, table: TableState): boolean {
  const isDense = 2 * source.rowCountAt(version) > source.rows.length;
  return isDense && equalPlain(source.definition.primaryKey, table.definition.primaryKey);
}

interface TableCopy {
  readonly source: TableState;
  readonly version: number;
  readonly engine: Engine;
  readonly table: TableState;
  readonly keepsSlots: boolean;
}

function copySlotRange({ source, version, engine, table, keepsSlots }: TableCopy, from: number, to: number): void {
  for (let i = from; i < to; i++) {
    // The highest slot comes first, so that the indexes allocate their memory once.
    const slot = keepsSlots ? table.rows.length - 1 - i : i;
    const row = source.rowAt(slot, version);
    if (row !== undefined) {
      table.prepare(row);
      engine.load(table, keepsSlots ? slot : table.ensureSlot(table.keyOf(row), -1), row);
    } else if (keepsSlots) table.freeSlot(slot);
  }
}

/** The rows of a table at a version, in any order. */
export function* rowsOf(table: TableState, version: number): Generator<Row> {
  for (let slot = 0; slot < table.rows.length; slot++) {
    const row = table.rowAt(slot, version);
    if (row !== undefined) yield row;
  }
}
