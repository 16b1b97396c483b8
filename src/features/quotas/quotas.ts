import type { Quota } from '../../codecs/definitions/table-types.js';
import type { TableState } from '../../projections/tables/table-state.js';

/** How much of a limit is used, including transactions that wait for the log. */
export interface QuotaStats {
  /** Undefined for a limit of the whole store. */
  readonly table: string | undefined;
  readonly unit: 'rows' | 'bytes';
  readonly limit: number;
  readonly actual: number;
}

/** A limit that the running transaction exceeds. `actual` is the size before it. */
export interface ExceededQuota extends QuotaStats {
  /** What the transaction adds. */
  readonly added: number;
}

type TableStates = ReadonlyMap<string, TableState>;

/** The limits of a store and its tables. */
export class Quotas {
  readonly #limits: Omit<QuotaStats, 'actual'>[] = [];

  /** @param table undefined for the whole store */
  add(table: string | undefined, quota: Quota | undefined): void {
    for (const unit of ['rows', 'bytes'] as const) {
      const limit = quota?.[unit];
      if (limit !== undefined) this.#limits.push({ table, unit, limit });
    }
  }

  get isEmpty(): boolean {
    return this.#limits.length === 0;
  }

  stats(tables: TableStates): readonly QuotaStats[] {
    return this.#limits.map((one) => ({ ...one, actual: sumOf(tables, one, sizeWithRunning) }));
  }

  /** A limit that the running transaction exceeds. One that only shrinks the tables exceeds none. */
  exceeded(tables: TableStates): ExceededQuota | undefined {
    for (const one of this.#limits) {
      const size = sumOf(tables, one, sizeWithRunning);
      if (size <= one.limit) continue;
      const actual = sumOf(tables, one, sizeBefore);
      if (size > actual) return { ...one, actual, added: size - actual };
    }
    return undefined;
  }
}

type SizeOf = (table: TableState, unit: QuotaStats['unit']) => number;

function sumOf(tables: TableStates, { table, unit }: Omit<QuotaStats, 'actual'>, size: SizeOf): number {
  if (table !== undefined) return size(tables.get(table)!, unit);
  let sum = 0;
  for (const one of tables.values()) sum += size(one, unit);
  return sum;
}

function sizeWithRunning(table: TableState, unit: QuotaStats['unit']): number {
  return unit === 'rows' ? table.rowCountAt(Infinity) : table.rowSize.current;
}

function sizeBefore(table: TableState, unit: QuotaStats['unit']): number {
  return unit === 'rows' ? table.rowCountAt(Number.MAX_SAFE_INTEGER) : table.rowSize.committed;
}
