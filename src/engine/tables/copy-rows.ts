import type { Row } from '../../codecs/definitions/index-definition.js';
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
  for (const [name, table] of engine.tables) {
    const source = from.get(name);
    // A table that was added later had no rows.
    if (source === undefined) continue;
    for (let slot = 0; slot < source.rows.length; slot++) {
      if (slot % COPIED_ROWS === 0) yield;
      const row = source.rowAt(slot, version);
      if (row === undefined) continue;
      table.prepare(row);
      engine.load(table, table.ensureSlot(table.keyOf(row), -1), row);
    }
  }
  engine.endTransaction();
}

/** Replaces all rows of a table, one per step, in an engine whose earlier versions nobody reads. */
export function* replaceRowsInSteps(engine: Engine, name: string, rows: Iterable<Row>): Generator<undefined> {
  const table = engine.tables.get(name)!;
  engine.begin();
  for (let slot = 0; slot < table.rows.length; slot++) {
    if (table.rowAt(slot, Infinity) !== undefined) engine.remove(table, slot);
    yield;
  }
  for (const row of rows) {
    const key = table.keyOf(row);
    table.prepare(row);
    engine.put(table, key, table.slotOf(key), row);
    yield;
  }
  engine.trim(engine.endTransaction(), Infinity);
}

/** The rows of a table at a version, in any order. */
export function* rowsOf(table: TableState, version: number): Generator<Row> {
  for (let slot = 0; slot < table.rows.length; slot++) {
    const row = table.rowAt(slot, version);
    if (row !== undefined) yield row;
  }
}
