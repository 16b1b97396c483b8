// Merges the rows of a saved state with the net changes of later batches. The result has the rows that applying the
// batches gives. If the saved rows are in key order, as in a snapshot, so is the result, which loads fastest.

import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Stepwise } from '../../engine/indexes/tree/in-steps.js';
import { assert } from '../../platform/assert.js';
import type { PutRow, RowSource } from '../row-sources.js';
import type { NetRows, NetTable } from './net-rows.js';

/** Changed rows are decoded in groups of this size. It is also the most rows in one step. */
const GROUP = 64;

/** @throws `SchemaIncompatible` if a migration or an alias gives two rows the same key */
export function mergedRows(saved: RowSource, net: NetRows): RowSource {
  if (net.tables.size === 0) return saved;
  return function* (put) {
    const merge = new Merge(put);
    for (const table of net.tables.values())
      merge.tables.set(table.name, new TableMerge(table, yield* table.sort(), put));
    for (const _ of saved(merge.enqueue)) {
      while (!merge.drain()) yield;
      yield;
    }
    while (!merge.drain()) yield;
    for (const table of merge.tables.values()) yield* table.finish();
  };
}

interface SavedRow {
  readonly table: string;
  readonly row: Row;
  readonly isMigrated: boolean;
}

/** Queues the saved rows of a step, since any number of changed rows can come before one of them. */
class Merge {
  readonly tables = new Map<string, TableMerge>();
  readonly #put: PutRow;
  #queue: SavedRow[] = [];
  #next = 0;

  constructor(put: PutRow) {
    this.#put = put;
  }

  readonly enqueue: PutRow = (table, row, isMigrated) => void this.#queue.push({ table, row, isMigrated });

  /** Passes on some rows. Returns true once the queue is empty. */
  drain(): boolean {
    for (let count = 0; this.#next < this.#queue.length; count++) {
      if (count === GROUP) return false;
      const { table, row, isMigrated } = this.#queue[this.#next]!;
      const merge = this.tables.get(table);
      if (merge === undefined) this.#put(table, row, isMigrated);
      if (merge === undefined || merge.advance(row, isMigrated)) this.#next++;
    }
    this.#queue = [];
    this.#next = 0;
    return true;
  }
}

class TableMerge {
  readonly #net: NetTable;
  readonly #order: Int32Array;
  readonly #put: PutRow;
  /** The number of entries that are passed on, and the row of the last one. */
  #passed = 0;
  #previous: Row | undefined;
  /** The rows of the current group. Decoding them here puts them near their neighbours in memory, for the indexes. */
  #group: readonly Row[];

  constructor(net: NetTable, order: Int32Array, put: PutRow) {
    this.#net = net;
    this.#order = order;
    this.#put = put;
    this.#group = net.decode(order.subarray(0, GROUP));
  }

  /** Passes on either a saved row or the next changed one. Returns true if the saved row is done with. */
  advance(saved: Row, isMigrated: boolean): boolean {
    const net = this.#net;
    const order = this.#passed === this.#order.length ? 1 : net.compare(this.#group[this.#passed % GROUP]!, saved);
    if (order <= 0) {
      if (order === 0) net.checkReplaces(this.#order[this.#passed]!);
      this.#passNext();
      return order === 0;
    }
    // A saved row that is out of order may have the key of a row that is passed on already.
    const isLate = this.#previous !== undefined && net.compare(saved, this.#previous) <= 0;
    const entry = isLate ? net.find(saved) : -1;
    if (entry < 0) this.#put(net.name, saved, isMigrated);
    else net.checkReplaces(entry);
    return true;
  }

  /** Passes on the changed rows after the last saved one. */
  *finish(): Stepwise {
    while (this.#passed < this.#order.length) {
      this.#passNext();
      if (this.#passed % GROUP === 0) yield;
    }
  }

  #passNext(): void {
    const net = this.#net;
    const row = this.#group[this.#passed % GROUP]!;
    assert(this.#previous === undefined || net.compare(this.#previous, row) < 0, 'the changed rows are in key order');
    if (!net.isDeleted(this.#order[this.#passed]!)) this.#put(net.name, row, false);
    this.#previous = row;
    if (++this.#passed % GROUP === 0)
      this.#group = net.decode(this.#order.subarray(this.#passed, this.#passed + GROUP));
  }
}
