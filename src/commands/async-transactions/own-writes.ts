import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareBounds, type KeyInterval, type RangeBound } from '../../codecs/keys/key-range.js';
import type { Key } from '../../codecs/keys/key.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { ScanPlan } from '../../engine/views/scan-iterator.js';
import type { BodyWrites } from '../../txn/transaction-hooks.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';
import type { References } from '../../constraints/references/references.js';
import type { PrivateEngine } from './private-engine.js';

/** The effect of a statement: a row to store, or the keys of those to delete. */
export type Write =
  | { readonly table: string; readonly row: Row }
  | {
      readonly table: string;
      readonly row: undefined;
      readonly keys: readonly Key[];
    };

/** A point in a transaction to which its writes can be rolled back. */
export interface Mark {
  readonly savepoint: number;
  readonly bytes: number;
  readonly changes: number;
  readonly loads: number;
  readonly writes: number;
}

interface HiddenRange extends KeyInterval {
  /** The savepoint by which the transaction had replaced or deleted all rows in this range. */
  readonly savepoint: number;
}

/** The part of a table that a transaction has written. */
export class OwnTable {
  /** The number of its rows that were copied from the view. */
  copied = 0;

  constructor(
    readonly all: OwnWrites,
    readonly table: TableState,
    readonly writer: UntypedTableWriter,
  ) {}

  /** True if the transaction had written or loaded the row with this key, as of `version` of its private engine. */
  has(key: Key, version = Infinity): boolean {
    const slot = this.table.slotOf(key);
    if (slot < 0) return false;
    for (const [since] of this.table.versionsOf(slot)) return since <= version;
    return false;
  }
}

/**
 * A transaction's uncommitted writes, kept in a private engine. That engine also has copies of the committed rows that
 * the statements need, such as the row that an `update` changes, or one with the same unique key. So statements run
 * with the same code as in a synchronous transaction.
 */
export class OwnWrites implements BodyWrites {
  readonly #tables = new Map<string, OwnTable>();
  /** The tables of the rows that were copied from the view, in order. */
  readonly #loads: OwnTable[] = [];
  /** The effects of all statements, in order, to repeat them at the commit. */
  readonly list: Write[] = [];
  /** For each changed table, the index in `list` of the first write that changed it. */
  readonly #firstChanges = new Map<string, number>();
  readonly hidden = new HiddenRanges();
  readonly engine: Engine;
  readonly #private: PrivateEngine;

  /** @param tx a transaction on the private engine */
  constructor(
    own: PrivateEngine,
    readonly tx: OpenTransaction,
    readonly references: References | undefined,
  ) {
    this.#private = own;
    this.engine = own.engine;
  }

  hasEmitted(type: string): boolean {
    return this.tx.hasEmitted(type);
  }

  hasWritten(name: string): boolean {
    return this.#firstChanges.has(name);
  }

  /** Records the effect of a statement, and the tables that it has changed. */
  record(write: Write, changed: readonly string[]): void {
    for (const name of changed) if (!this.#firstChanges.has(name)) this.#firstChanges.set(name, this.list.length);
    this.list.push(write);
  }

  /** The tables whose rows were written or loaded after a savepoint. */
  tablesChangedSince(savepoint: number): readonly string[] {
    return [...this.#tables.keys()].filter((name) => this.engine.hasWritten(name, savepoint));
  }

  find(name: string): OwnTable | undefined {
    return this.#tables.get(name);
  }

  table(name: string): OwnTable {
    let own = this.#tables.get(name);
    if (own === undefined) {
      own = new OwnTable(this, this.#private.table(name), this.tx.writer(name));
      this.#tables.set(name, own);
    }
    return own;
  }

  /** Copies a row of the view that the transaction has not written yet. */
  load(own: OwnTable, row: Row): void {
    const { table } = own;
    const key = table.keyOf(row);
    if (table.slotOf(key) >= 0) return;
    table.prepare(row);
    this.engine.put(table, key, -1, row);
    this.#loads.push(own);
    own.copied++;
  }

  mark(): Mark {
    const { bytes, changes } = this.tx;
    const { savepoint } = this.engine;
    return { savepoint, bytes, changes, loads: this.#loads.length, writes: this.list.length };
  }

  undoTo(mark: Mark): void {
    this.engine.rollback(mark.savepoint);
    this.tx.bytes = mark.bytes;
    this.tx.changes = mark.changes;
    this.#forgetSince(mark);
  }

  /** Runs a statement. A failed statement rolls itself back, so this discards its recorded loads and writes. */
  run<A>(statement: () => A): A {
    const mark = this.mark();
    try {
      return statement();
    } catch (error) {
      this.#forgetSince(mark);
      throw error;
    }
  }

  end(): void {
    this.tx.end();
    this.#private.end();
  }

  #forgetSince({ savepoint, loads, writes }: Mark): void {
    this.hidden.forgetAfter(savepoint);
    this.list.length = writes;
    for (const [name, index] of this.#firstChanges) if (index >= writes) this.#firstChanges.delete(name);
    while (this.#loads.length > loads) this.#loads.pop()!.copied--;
  }
}

/**
 * Remembers, per index, the range at the start of the last scan whose rows the transaction has replaced or deleted. A
 * body that takes the first row of a queue and deletes it, n times, would otherwise skip n² rows.
 */
class HiddenRanges {
  readonly #forward = new Map<TableIndex, HiddenRange>();
  readonly #backward = new Map<TableIndex, HiddenRange>();

  /**
   * Removes the hidden range from the start of a scan's interval.
   *
   * @param savepoint the last write that the scan sees
   */
  narrow({ index, interval, reverse }: ScanPlan, savepoint: number): KeyInterval {
    const hidden = (reverse ? this.#backward : this.#forward).get(index);
    const { low, high } = interval;
    if (hidden === undefined || hidden.savepoint > savepoint || !contains(hidden, reverse ? high : low))
      return interval;
    if (reverse) return { low, high: contains(interval, hidden.low) ? hidden.low : low };
    return { low: contains(interval, hidden.high) ? hidden.high : high, high };
  }

  /** Records that all rows from the start of a scan up to a key are hidden. */
  record({ index, interval: { low, high }, reverse }: ScanPlan, parts: Key, savepoint: number): void {
    if (reverse) this.#backward.set(index, { low: { parts, side: -1, isPrefix: false }, high, savepoint });
    else this.#forward.set(index, { low, high: { parts, side: 1, isPrefix: false }, savepoint });
  }

  /** Call when writes were undone. @param savepoint the one that the transaction has returned to */
  forgetAfter(savepoint: number): void {
    for (const ranges of [this.#forward, this.#backward])
      for (const [index, range] of ranges) if (range.savepoint > savepoint) ranges.delete(index);
  }
}

function contains({ low, high }: KeyInterval, bound: RangeBound): boolean {
  return compareBounds(low, bound) <= 0 && compareBounds(bound, high) <= 0;
}
