// A build can update a row many times before anything reads it by an index. So it fills such indexes only once.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { ChunkedArray } from './chunked-array.js';
import type { IndexLookup, IndexRegistry } from './index-registry.js';
import type { MaintainedIndex, TableIndex } from './table-index.js';

const SLOTS_PER_STEP = 1024;

/**
 * Defers the non-unique field indexes of an empty table, each until its first read or `fill`. Other indexes need their
 * entries to refuse a row: for a duplicate key, or for a computed key of another length.
 *
 * Until `fill` has ended, nothing may load rows into the table, or begin to read a past version of it.
 */
export class DeferredIndexes implements IndexLookup {
  readonly #registry: IndexRegistry;
  readonly #deferred = new Map<TableIndex, DeferredIndex>();

  constructor(registry: IndexRegistry, rows: ChunkedArray<Row>) {
    this.#registry = registry;
    for (const index of registry.all.slice(1))
      if (!index.plan.unique && index.plan.fields !== undefined)
        this.#deferred.set(index, new DeferredIndex(index, rows));
    registry.maintained = registry.all.map((index) => this.#deferred.get(index) ?? index);
    registry.lookup = this;
  }

  find(name: unknown): TableIndex {
    const index = this.#registry.named(name);
    this.#deferred.get(index)?.fill(Infinity);
    return index;
  }

  assertNotDropped(): void {
    // The tables of a build keep their indexes.
  }

  /** Fills all indexes in steps, between transactions, and ends the deferral. */
  *fill(): Generator<undefined> {
    for (const index of this.#deferred.values()) while (!index.fill(SLOTS_PER_STEP)) yield undefined;
    this.#registry.setIndexes(this.#registry.all);
    this.#registry.lookup = undefined;
  }
}

/** Receives the writes for an index. It checks every row, but passes on only writes to slots that are filled. */
class DeferredIndex implements MaintainedIndex {
  readonly plan: TableIndex['plan'];
  readonly tree: TableIndex['tree'];
  readonly history: TableIndex['history'];
  readonly #index: TableIndex;
  readonly #rows: ChunkedArray<Row>;
  /** The index has the entries of the slots below this one. Infinity once it is complete. */
  #filled = 0;
  /** For each removal of the running transaction since the filling began: whether the index has received it. */
  readonly #removals: boolean[] = [];

  constructor(index: TableIndex, rows: ChunkedArray<Row>) {
    this.plan = index.plan;
    this.tree = index.tree;
    this.history = index.history;
    this.#index = index;
    this.#rows = rows;
  }

  /** Adds the entries of further slots. Returns true if the index is complete. */
  fill(slots: number): boolean {
    const end = Math.min(this.#rows.length, this.#filled + slots);
    for (; this.#filled < end; this.#filled++) {
      const row = this.#rows.at(this.#filled);
      if (row !== undefined) this.#index.load(this.#filled, row, 0);
    }
    if (end === this.#rows.length) this.#filled = Infinity;
    return this.#filled === Infinity;
  }

  prepare(row: Row): void {
    this.#index.prepare(row);
  }

  /** Answers also for unfilled slots, because a read may fill them before the write is undone. */
  needsUpdate(slot: number, before: Row | undefined, after: Row | undefined): boolean {
    return this.#index.needsUpdate(slot, before, after);
  }

  insert(slot: number, row: Row, version: number): void {
    if (slot < this.#filled) this.#index.insert(slot, row, version);
  }

  remove(slot: number, row: Row, version: number, since: number): void {
    if (this.#filled > 0) this.#removals.push(slot < this.#filled);
    if (slot < this.#filled) this.#index.remove(slot, row, version, since);
  }

  undoInsert(slot: number, row: Row): void {
    if (slot < this.#filled) this.#index.undoInsert(slot, row);
  }

  undoRemove(slot: number, row: Row): void {
    if (this.#removals.pop() === true) this.#index.undoRemove(slot, row);
    else this.insert(slot, row, 0);
  }

  endTransaction(): void {
    if (this.#removals.length > 0) this.#removals.length = 0;
    if (this.#filled > 0) this.#index.endTransaction();
  }
}
