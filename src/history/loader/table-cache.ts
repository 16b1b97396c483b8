import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { PinnedState } from '../../engine/views/view.js';
import { Turns } from '../turns.js';
import type { PastTable } from './past-table.js';

/** The cache holds up to max(`ROWS_MIN`, the store's row count) rows, but always keeps the tables added last. */
const ROWS_MIN = 10_000;
const TABLES_MAX = 32;

/** Two whole states are remembered, so that a reader who alternates between them moves no table. */
const STATES_MAX = 2;

/** A whole state that was shown, and the indexes of the store's tables to which its own correspond. */
export interface ShownState {
  readonly state: PinnedState;
  readonly indexes: readonly TableIndex[];
}

export interface TableCacheParts {
  readonly engine: Engine;
  readonly retained: RetainedLog;
}

/** Caches the past tables that no reader is moving. The next reader often asks for the same or a nearby offset. */
export class TableCache {
  readonly turns = new Turns();
  readonly #parts: TableCacheParts;
  /** The most recently used one comes first. */
  #tables: readonly PastTable[] = [];
  #states: readonly ShownState[] = [];
  #stamp: HistoryStamp | undefined;

  constructor(parts: TableCacheParts) {
    this.#parts = parts;
  }

  get all(): readonly PastTable[] {
    return this.#tables;
  }

  get stateCount(): number {
    return this.#states.length;
  }

  /** The tables that the cache keeps in memory, including those that only a remembered state still reads. */
  get held(): ReadonlySet<TableState> {
    const shown = this.#states.flatMap(({ state }) => [...state.tables.values()]);
    return new Set([...this.#tables.map(({ own }) => own), ...shown]);
  }

  /** The cached states of a table. */
  of(name: string): readonly PastTable[] {
    this.#dropOutdated();
    return this.#tables.filter((table) => table.name === name);
  }

  /** The groups that have one table for each name, all with the same offset and base. */
  groupsOf(names: readonly string[]): readonly (readonly PastTable[])[] {
    this.#dropOutdated();
    const wanted = new Set(names);
    const tables = this.#tables.filter(({ name }) => wanted.has(name));
    const groups = Map.groupBy(tables, ({ offset, base }) => `${offset} ${base}`).values();
    const distinct = groups.map((group) => [...new Map(group.map((table) => [table.name, table])).values()]);
    return distinct.filter(({ length }) => length === wanted.size).toArray();
  }

  /** Takes a group out. Returns false if another reader has taken one of its tables, or moved it from the offset. */
  take(group: readonly PastTable[], offset: number): boolean {
    const taken = new Set(group);
    const others = this.#tables.filter((table) => !taken.has(table));
    const isMoved = group.some((table) => table.offset !== offset || table.base !== group[0]!.base);
    if (isMoved || others.length + group.length > this.#tables.length) return false;
    this.#tables = others;
    return true;
  }

  /** The remembered state at an offset, if it has the given indexes. */
  stateAt(offset: number, indexes: readonly TableIndex[]): PinnedState | undefined {
    this.#dropOutdated();
    const found = this.#states.find((one) => one.state.offset === offset && isSameList(one.indexes, indexes));
    if (found !== undefined) this.#remember(found);
    return found?.state;
  }

  /**
   * Caches tables, except those whose rows are wrong, unless an erasure or a restore has outdated them.
   *
   * @param stamp taken before the tables were read
   * @param shown the whole state that the tables have, if any
   */
  add(tables: Iterable<PastTable>, stamp: HistoryStamp, shown?: ShownState): void {
    const { engine, retained } = this.#parts;
    const added = [...tables].filter(({ obstacles }) => obstacles.length === 0);
    if (!stamp.isValid || retained.isErasing || (added.length === 0 && shown === undefined)) return;
    retained.usage.beforeCaching();
    this.#dropOutdated();
    this.#stamp = stamp;
    let room = added.reduce((rows, { weight }) => rows - weight, Math.max(ROWS_MIN, engine.rows));
    const newest = this.#tables.slice(0, Math.max(0, TABLES_MAX - added.length));
    this.#tables = [...added, ...newest.filter(({ weight }) => (room -= weight) >= 0)];
    if (shown !== undefined) this.#remember(shown);
  }

  /** Drops the states that are no longer retained. */
  trim(): void {
    const oldest = this.#parts.retained.retainedFrom - 1;
    this.#tables = this.#tables.filter(({ offset }) => offset >= oldest);
    this.#states = this.#states.filter(({ state }) => state.offset >= oldest);
  }

  clear(): void {
    this.#tables = [];
    this.#states = [];
    this.#stamp = undefined;
  }

  #remember(shown: ShownState): void {
    this.#states = [shown, ...this.#states.filter((other) => other !== shown)].slice(0, STATES_MAX);
  }

  #dropOutdated(): void {
    if (this.#stamp?.isValid === false) this.clear();
  }
}

export function isSameList<A>(some: readonly A[], others: readonly A[]): boolean {
  return some.length === others.length && some.every((item, i) => item === others[i]);
}
