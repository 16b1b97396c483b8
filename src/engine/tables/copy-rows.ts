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
