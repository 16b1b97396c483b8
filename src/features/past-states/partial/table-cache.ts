import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import type { RetainedLog } from '../../../log/history/retained-log.js';
import type { Engine } from '../../../engine/tables/engine.js';
import { Turns } from '../turns.js';
import type { PastTable } from './past-table.js';

/** The cache holds up to max(`ROWS_MIN`, the store's row count) rows, but always keeps its newest table. */
const ROWS_MIN = 10_000;
const TABLES_MAX = 32;

export interface TableCacheParts {
  readonly engine: Engine;
  readonly retained: RetainedLog;
}

/** Caches the past tables that no reader is using. The next reader often asks for the same or a nearby offset. */
export class TableCache {
  readonly turns = new Turns();
  readonly #parts: TableCacheParts;
  /** The most recently used one comes first. */
  #tables: readonly PastTable[] = [];
  #stamp: HistoryStamp | undefined;

  constructor(parts: TableCacheParts) {
    this.#parts = parts;
  }

  get all(): readonly PastTable[] {
    return this.#tables;
  }

  /** The cached states of a table. */
  of(name: string): readonly PastTable[] {
    if (this.#stamp?.isValid === false) this.clear();
    return this.#tables.filter((table) => table.name === name);
  }

  /** Takes a table out. Returns false if another reader has done so. */
  take(table: PastTable): boolean {
    const { length } = this.#tables;
    this.#tables = this.#tables.filter((other) => other !== table);
    return this.#tables.length < length;
  }

  /**
   * Caches a table, unless its rows are wrong, or an erasure or a restore has outdated it.
   *
   * @param stamp taken before the table was read
   */
  add(table: PastTable, stamp: HistoryStamp): void {
    const { engine, retained } = this.#parts;
    if (!stamp.isValid || retained.isErasing || table.obstacles.length > 0) return;
    retained.usage.beforeCaching();
    if (this.#stamp?.isValid === false) this.clear();
    this.#stamp = stamp;
    let room = Math.max(ROWS_MIN, engine.rows) - table.weight;
    const others = this.#tables.slice(0, TABLES_MAX - 1).filter(({ weight }) => (room -= weight) >= 0);
    this.#tables = [table, ...others];
  }

  /** Drops the states that are no longer retained. */
  trim(): void {
    this.#tables = this.#tables.filter(({ offset }) => offset >= this.#parts.retained.retainedFrom - 1);
  }

  clear(): void {
    this.#tables = [];
    this.#stamp = undefined;
  }
}
