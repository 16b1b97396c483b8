import type { Engine } from '../../engine/tables/engine.js';
import { storedOrderCheck } from './sorted-maps.js';

/** The tables from which a snapshot was just taken. A store with the same definitions can open around them. */
export interface LoadedTables {
  readonly offset: number;
  readonly engine: Engine;
}

/** False if decoding would reorder the names of a map, which handlers can see. A conversion does not sort them. */
export function areAsDecoded({ engine }: LoadedTables): boolean {
  for (const { definition, rows } of engine.tables.values()) {
    const hasStoredOrder = storedOrderCheck(definition.shape);
    if (hasStoredOrder === undefined) continue;
    for (let slot = 0; slot < rows.length; slot++) {
      const row = rows.at(slot);
      if (row !== undefined && !hasStoredOrder(row)) return false;
    }
  }
  return true;
}

/** Moves the tables into the empty engine of another store. */
export function moveTables({ engine: from }: LoadedTables, to: Engine): void {
  // This is the only member of a definition that refers to its store.
  for (const [name, { definition }] of from.tables)
    Object.assign(definition, { history: to.tables.get(name)!.definition.history });
  to.adopt(from);
}
