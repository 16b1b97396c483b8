import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { AnyChange } from '../../log/batch.js';
import { changeOf } from '../../txn/writes/row-change.js';

/** The row that a key must get; undefined to delete it. */
interface Write {
  readonly key: Key;
  readonly row: Row | undefined;
}

/**
 * Finds the rows in which a stored table differs from a rebuilt one. Most of that can be done ahead, in steps. Both
 * tables may change afterwards: rows are immutable, so `write` finds the changed ones by their identity, and compares
 * only those again.
 */
export class TableComparison {
  readonly #stored: SeenRows;
  readonly #rebuilt: SeenRows;
  /** In the order of keys. */
  readonly #writes: Write[] = [];

  constructor(stored: TableState, rebuilt: TableState) {
    this.#stored = new SeenRows(stored);
    this.#rebuilt = new SeenRows(rebuilt);
  }

  /** The number of differing rows that `compare` has found. */
  get size(): number {
    return this.#writes.length;
  }

  /** Only the stored table may change between the steps. @param rows of the rebuilt table, in the order of keys */
  *compare(rows: Iterable<Row>): Generator<undefined> {
    for (const row of rows) {
      const key = this.#rebuilt.table.keyOf(row);
      if (!equalPlain(this.#stored.read(key), this.#rebuilt.read(key))) this.#writes.push({ key, row });
      yield undefined;
    }
  }

  /** Makes the stored table equal to the rebuilt one. Writes in the order of keys, so that replicas agree. */
  write(engine: Engine): void {
    const { table } = this.#stored;
    const writes = this.#currentWrites();
    for (const { key, row } of writes) if (row === undefined) engine.remove(table, table.slotOf(key));
    for (const { key, row } of writes) {
      if (row === undefined) continue;
      table.prepare(row);
      engine.put(table, key, table.slotOf(key), row);
    }
  }

  /** What `write` would do, as changes that have `before` only if they delete the row. */
  changes(): readonly AnyChange[] {
    const { table } = this.#stored;
    return this.#currentWrites().map(({ key, row }) => changeOf(table, row ? undefined : table.rowByKey(key), row));
  }

  /** Merges the writes that were found ahead with those for the keys that have changed since. */
  #currentWrites(): readonly Write[] {
    const changed = [...this.#stored.changedKeys(), ...this.#rebuilt.changedKeys()].sort(compareKeys);
    const ahead = this.#writes;
    const writes: Write[] = [];
    let next = 0;
    for (const [i, key] of changed.entries()) {
      if (i > 0 && compareKeys(changed[i - 1]!, key) === 0) continue;
      while (next < ahead.length && compareKeys(ahead[next]!.key, key) < 0) writes.push(ahead[next++]!);
      if (next < ahead.length && compareKeys(ahead[next]!.key, key) === 0) next++;
      const row = this.#rebuilt.table.rowByKey(key);
      if (!equalPlain(this.#stored.table.rowByKey(key), row)) writes.push({ key, row });
    }
    return writes.concat(ahead.slice(next));
  }
}

/** Remembers the rows that were read from a table. */
class SeenRows {
  readonly table: TableState;
  readonly #bySlot: (Row | undefined)[];
  /** Rows that were deleted after they were read, and whose slot was read again for another key. */
  readonly #displaced: Row[] = [];

  constructor(table: TableState) {
    this.table = table;
    this.#bySlot = Array.from({ length: table.rows.length });
  }

  read(key: Key): Row | undefined {
    const slot = this.table.slotOf(key);
    if (slot < 0) return undefined;
    const former = this.#bySlot[slot];
    if (former !== undefined) this.#displaced.push(former);
    return (this.#bySlot[slot] = this.table.rows.at(slot));
  }

  /** The keys of the rows that were never read, or have been written since. A key can occur several times. */
  changedKeys(): readonly Key[] {
    const { table } = this;
    const rows = [...this.#displaced];
    for (let slot = 0; slot < table.rows.length; slot++) {
      const seen = this.#bySlot[slot];
      const current = table.rows.at(slot);
      if (seen === current) continue;
      if (seen !== undefined) rows.push(seen);
      if (current !== undefined) rows.push(current);
    }
    return rows.map((row) => table.keyOf(row));
  }
}
