import type { IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { toInterval, type AnyRange } from '../../codecs/keys/key-range.js';
import type { TableIndex } from '../indexes/table-index.js';
import type { TableState } from '../tables/table-state.js';
import type { ReadContext } from './read-context.js';

/**
 * Marks a range whose bounds may include primary key parts after the index key. It uses `Symbol.for`, because the CLI
 * plans reads on views from the program's own copy of memoir.
 */
export const WITH_PRIMARY_KEY = Symbol.for('memoir.withPrimaryKey');

/** What a planner needs to know about a table of a view. The numbers are estimates: no result may depend on them. */
export interface TableStatistics {
  readonly definition: TableDefinition;
  readonly rows: number;
  /** The limit of a strict store, or Infinity. */
  readonly filterRows: number;
  /** The indexes that the view can read, the primary one first. The array is never mutated. */
  readonly indexes: readonly { readonly plan: IndexDefinition }[];
  /** The number of entries that a scan of a range visits, in logarithmic time. */
  entries(index: this['indexes'][number], range: AnyRange): number;
}

export function statisticsOf(table: TableState, { version, offset, filterRows }: ReadContext): TableStatistics {
  return {
    definition: table.definition,
    rows: table.rowCountAt(version),
    filterRows,
    indexes: usableIndexes(table, offset),
    entries(index: TableIndex, range) {
      const { low, high } = toInterval(range, 0, index.plan.fold, index.place);
      let count = index.tree.countBetween(low, high);
      if (index.changedAt > version)
        for (const partition of index.history.partitionsAt(version)) count += partition.countBetween(low, high);
      return count;
    },
  };
}

/** A table's indexes, except those added after the offset and, in a rebuilt state, those dropped since. */
function usableIndexes({ registry: { all, lookup } }: TableState, offset: number): readonly TableIndex[] {
  if (lookup === undefined) return all;
  const usable = all.filter((index) => {
    try {
      return lookup.find(index.plan.name, offset) === index;
    } catch {
      return false;
    }
  });
  return usable.length === all.length ? all : usable;
}
