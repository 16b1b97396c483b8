import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';
import type { BodyWrites } from '../../txn/transaction-hooks.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { References } from '../references/references.js';
import { HiddenRanges } from './hidden-ranges.js';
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
