import type { Quota } from '../../codecs/definitions/table-types.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { TransactionRunner } from '../../txn/transaction-runner.js';
import { QUOTA_WARNING_SHARE } from '../../platform/warnings.js';

/** The usage of one of the `limits` of a store or table, including transactions that are not yet in the log. */
export interface QuotaStats {
  /** The table that the limit applies to; undefined for a limit of the whole store. */
  readonly table: string | undefined;
  readonly unit: 'rows' | 'bytes';
  readonly limit: number;
  readonly actual: number;
}

type TableStates = ReadonlyMap<string, TableState>;

/** The usage of a limit before the running transaction, and what that adds. */
interface Growth extends QuotaStats {
  readonly added: number;
}

/** The number of tables that a warning lists. */
const TABLES_MAX = 3;

/** The limits that the transactions of a store adhere to. A store that only applies batches has none. */
export class Quotas {
  readonly #engine: Engine;
  readonly #hooks: TransactionRunner['hooks'];
  #limits: Omit<QuotaStats, 'actual'>[] = [];

  constructor(engine: Engine, { hooks }: TransactionRunner) {
    this.#engine = engine;
    this.#hooks = hooks;
  }

  /** Adds the limits of a store and its tables. */
  enforce(ofStore: Quota | undefined, definitions: ReadonlyMap<string, TableDefinition>): void {
    this.add(undefined, ofStore);
    for (const [name, { limits }] of definitions) this.add(name, limits);
  }

  clear(): void {
    this.#limits = [];
    this.#hooks.set('checkState', 'quotas', undefined);
  }

  /** @param table undefined for the whole store */
  add(table: string | undefined, quota: Quota | undefined): void {
    for (const unit of ['rows', 'bytes'] as const) {
      const limit = quota?.[unit];
      if (limit === undefined) continue;
      this.#limits.push({ table, unit, limit });
      this.#hooks.set('checkState', 'quotas', (isDryRun) => (isDryRun ? this.error() : this.#check()));
    }
  }

  stats(): readonly QuotaStats[] {
    return this.#limits.map((one) => ({ ...one, actual: sumOf(this.#engine.tables, one, sizeWithRunning) }));
  }

  /** The error if the running transaction exceeds a limit. One that only shrinks the tables exceeds none. */
  error(): MemoirError | undefined {
    const exceeded = this.#nearLimits().find(exceedsLimit);
    return exceeded && quotaError(exceeded);
  }

  /** True if the running transaction would cause an error or a warning. */
  get isNearLimit(): boolean {
    return this.#nearLimits().length > 0;
  }

  /** Like `error`, but also warns, because the error may go only to a remote caller. */
  #check(): MemoirError | undefined {
    const near = this.#nearLimits();
    const exceeded = near.find(exceedsLimit);
    for (const growth of exceeded === undefined ? near : [exceeded]) warnOfGrowth(this.#engine, growth);
    return exceeded && quotaError(exceeded);
  }

  /** The limits whose usage the running transaction raises to `QUOTA_WARNING_SHARE` or more. */
  #nearLimits(): readonly Growth[] {
    const { tables } = this.#engine;
    const near: Growth[] = [];
    for (const one of this.#limits) {
      const size = sumOf(tables, one, sizeWithRunning);
      if (size < QUOTA_WARNING_SHARE * one.limit) continue;
      const actual = sumOf(tables, one, sizeBefore);
      if (size > actual)
        near.push({ table: one.table, unit: one.unit, limit: one.limit, actual, added: size - actual });
    }
    return near;
  }
}

/** Makes a table count the size of its rows, if a limit of its own or of the store needs that. */
export function withMeasuredRows(definition: TableDefinition, ofStore: Quota | undefined): TableDefinition {
  return (ofStore?.bytes ?? definition.limits?.bytes) === undefined ? definition : { ...definition, isMeasured: true };
}

function exceedsLimit({ limit, actual, added }: Growth): boolean {
  return actual + added > limit;
}

function quotaError({ table, unit, limit, actual, added }: Growth): MemoirError {
  return new MemoirError(
    'BatchTooLarge',
    `${table ?? 'the store'} has ${actual} ${unit}, the transaction adds ${added}, and limits.${unit} is ${limit}: ` +
      'delete rows first, or raise the limit',
    { reason: 'QuotaExceeded', ...(table !== undefined && { table }), limit, actual, requested: added },
  );
}

function warnOfGrowth({ tables, warn }: Engine, growth: Growth): void {
  const { table, unit, limit, added } = growth;
  const isRefused = exceedsLimit(growth);
  const actual = isRefused ? growth.actual : growth.actual + added;
  const reason = isRefused || actual === limit ? 'QuotaReached' : 'QuotaNearlyReached';
  warn(reason, { path: `limits.${unit}`, limit, actual, ...(table !== undefined && { table }) }, () => {
    const largest = table === undefined ? largestTables(tables, unit, isRefused ? sizeBefore : sizeWithRunning) : '';
    const usage = `${table ?? 'the store'} has ${actual} ${unit}${largest && ` (largest tables: ${largest})`}`;
    const effect = isRefused ? `A transaction that adds ${added} was refused` : 'Transactions that exceed it will fail';
    return `${usage}, and limits.${unit} is ${limit}. ${effect}: delete rows, or raise the limit`;
  });
}

/** Lists the largest tables. Only for warnings: an error can reach a user who must not learn of other tables. */
function largestTables(tables: TableStates, unit: QuotaStats['unit'], sizeOf: SizeOf): string {
  return Array.from(tables, ([name, table]) => ({ name, size: sizeOf(table, unit) }))
    .filter(({ size }) => size > 0)
    .sort((a, b) => b.size - a.size)
    .slice(0, TABLES_MAX)
    .map(({ name, size }) => `${name} ${size}`)
    .join(', ');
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
