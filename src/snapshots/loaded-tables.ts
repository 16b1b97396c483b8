import type { Engine } from '../engine/tables/engine.js';

/** The tables from which a snapshot was just taken. A store with the same definitions can reuse them when it opens. */
export interface LoadedTables {
  readonly offset: number;
  readonly engine: Engine;
}

/** True if all map keys are in the order that decoding gives. Handlers can see that order; conversions do not sort. */
export function areAsDecoded({ engine }: LoadedTables): boolean {
  for (const { definition, rows } of engine.tables.values()) {
    const { sortKeys } = definition;
    if (sortKeys === undefined) continue;
    for (let slot = 0; slot < rows.length; slot++) {
      const row = rows.at(slot);
      if (row !== undefined && sortKeys(row) !== row) return false;
    }
  }
  return true;
}

/** Moves the tables into the empty engine of another store. */
export function moveTables({ engine: from }: LoadedTables, to: Engine): void {
  // Rebind `history`, the only member of a table definition that refers to its store.
  for (const [name, { definition }] of from.tables)
    Object.assign(definition, { history: to.tables.get(name)!.definition.history });
  to.adopt(from);
}
