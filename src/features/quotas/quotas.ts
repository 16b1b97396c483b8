import type { Quota } from '../../codecs/definitions/table-types.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import { MemoirError } from '../../platform/errors.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { TransactionRunner } from '../../txn/transaction-runner.js';

/** The usage of one of the `limits` of a store or table, including transactions that are not yet in the log. */
export interface QuotaStats {
  /** The table that the limit applies to; undefined for a limit of the whole store. */
  readonly table: string | undefined;
  readonly unit: 'rows' | 'bytes';
  readonly limit: number;
  readonly actual: number;
}

type TableStates = ReadonlyMap<string, TableState>;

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
      this.#hooks.set('checkState', 'quotas', () => this.error());
    }
  }

  stats(): readonly QuotaStats[] {
    return this.#limits.map((one) => ({ ...one, actual: sumOf(this.#engine.tables, one, sizeWithRunning) }));
  }

  /** The error if the running transaction exceeds a limit. One that only shrinks the tables exceeds none. */
  error(): MemoirError | undefined {
    const { tables } = this.#engine;
    for (const one of this.#limits) {
      const size = sumOf(tables, one, sizeWithRunning);
      if (size <= one.limit) continue;
      const actual = sumOf(tables, one, sizeBefore);
      if (size > actual) return quotaError({ ...one, actual }, size - actual);
    }
    return undefined;
  }
}

/** Makes a table count the size of its rows, if a limit of its own or of the store needs that. */
export function withMeasuredRows(definition: TableDefinition, ofStore: Quota | undefined): TableDefinition {
  return (ofStore?.bytes ?? definition.limits?.bytes) === undefined ? definition : { ...definition, isMeasured: true };
}

function quotaError({ table, unit, limit, actual }: QuotaStats, added: number): MemoirError {
  return new MemoirError(
    'BatchTooLarge',
    `${table ?? 'the store'} has ${actual} ${unit}, the transaction adds ${added}, and limits.${unit} is ${limit}: ` +
      'delete rows first, or raise the limit',
    { reason: 'QuotaExceeded', ...(table !== undefined && { table }), limit, actual, requested: added },
  );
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
