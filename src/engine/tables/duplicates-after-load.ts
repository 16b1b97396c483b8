import type { TableIndex, UniqueConflict } from '../indexes/table-index.js';
import type { Engine } from './engine.js';
import type { TableState } from './table-state.js';

// Folds and loads do not check uniqueness. Their callers look for duplicates afterwards.

/** A key of a unique index that two rows share; `slot` is the other row's. */
export interface DuplicateKey extends UniqueConflict {
  readonly table: TableState;
  readonly index: TableIndex;
}

/** Makes unique indexes record rows that may share a key with another row. */
export function trackDuplicates({ tables }: Engine): void {
  for (const { registry } of tables.values()) for (const index of registry.unique) index.possibleDuplicates ??= [];
}

export function stopTrackingDuplicates({ tables }: Engine): void {
  for (const { registry } of tables.values()) for (const index of registry.unique) index.possibleDuplicates = undefined;
}

/** Finds two rows with the same unique key, since `trackDuplicates`. */
export function findDuplicate({ tables }: Engine): DuplicateKey | undefined {
  for (const table of tables.values()) {
    for (const index of table.registry.unique) {
      for (const slot of index.possibleDuplicates ?? []) {
        const row = table.rows.at(slot);
        const conflict = row === undefined ? undefined : index.findConflict(slot, row);
        if (conflict !== undefined) return { table, index, ...conflict };
      }
    }
  }
  return undefined;
}
