import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, isKeyPart, type Key } from '../../codecs/keys/key.js';
import { prefixInterval } from '../../codecs/keys/key-range.js';
import type { Explanation } from '../../engine/views/explain.js';
import { ScanIterator, type RowIterator, type ScanPlan } from '../../engine/views/scan-iterator.js';
import { INSPECT } from '../../engine/views/summary.js';
import { scanSummary, UntypedTableReader } from '../../engine/views/table-reader.js';
import type { References } from '../../constraints/references/references.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { MergedIterator } from '../../engine/views/merged-iterator.js';
import { checkWrittenRow } from '../../constraints/references/check-references.js';
import { deleteReferrers } from '../../constraints/references/delete-referrers.js';
import { loadReferenced, loadReferrers, type ReferenceContext } from './load-references.js';
import type { Mark, OwnTable } from './own-writes.js';

/** What an `AsyncTable` needs from its transaction. */
export interface AsyncTableContext extends ReferenceContext {
  /** The part of a table that the transaction has written, if any. */
  writtenTable(name: string): OwnTable | undefined;
}

type Arguments = readonly [unknown?, unknown?];

const ALL_WRITES = { version: Infinity, savepoint: Infinity };

/**
 * A table as the body of `transactAsync` sees it: the state at the transaction's start, overlaid with its own writes.
 * Statements run on the overlay. The rows that they depend on are first copied there, and recorded as read.
 */
export class AsyncTable extends UntypedTableReader {
  readonly #context: AsyncTableContext;
  #written: OwnTable | undefined;

  constructor(table: TableState, context: AsyncTableContext) {
    super(table, context);
    this.#context = context;
  }

  /** The transaction's writes to this table. A statement on another table can write here too, by a cascade. */
  get #own(): OwnTable | undefined {
    this.#written ??= this.#context.writtenTable(this.table.name);
    return this.#written;
  }

  override get countsEntries(): boolean {
    return this.#own === undefined;
  }

  protected override rowCount(): number {
    const own = this.#own;
    return super.rowCount() + (own === undefined ? 0 : own.table.rowCountAt(Infinity) - own.copied);
  }

  override get(key: unknown): Row | undefined {
    const found = super.get(key);
    if (this.#own === undefined) return found;
    const slot = this.#own.table.slotOf(this.table.toPrimaryKey(key));
    return slot < 0 ? found : this.#own.table.rows.at(slot);
  }

  override find(name: string, ...key: readonly unknown[]): Row | undefined {
    const found = super.find(name, ...key);
    return this.#own === undefined ? found : this.first(name, { prefix: key });
  }

  override scan(...args: Arguments): Iterable<Row> {
    const own = this.#own;
    if (own === undefined) return super.scan(...args);
    const plan = this.planFor(args, {});
    // Later writes are not visible to the scan, as in any transaction.
    const version = own.all.engine.captureVersion();
    const { savepoint } = own.all.engine;
    const iterate = (isRecorded: boolean): RowIterator => this.#merge(own, plan, isRecorded, { version, savepoint });
    const scan = {
      [Symbol.iterator]: () => iterate(true),
      [INSPECT]: () =>
        scanSummary(
          () => plan,
          () => iterate(false),
        ),
    };
    return Object.defineProperty(scan, 'toJSON', { value: () => [...scan] });
  }

  override explain(...args: Arguments): Explanation {
    const viewed = super.explain(...args);
    if (this.#own === undefined) return viewed;
    const own = this.#own.writer.explain(...args);
    const entries = viewed.entries + own.entries;
    const tableRows = this.size;
    const readable = Math.min(entries + viewed.past + own.past, tableRows);
    const rowsMax = viewed.filter ? readable : Math.min(readable, viewed.limit ?? Infinity);
    return { ...viewed, entries, past: viewed.past + own.past, exact: false, tableRows, rowsMax };
  }

  insert(row: unknown): Row {
    return this.#write(this.#keyIn(row), true, {
      first: (own) => own.writer.insert(row),
      again: (own, stored) => own.writer.insert(stored),
    });
  }

  put(row: unknown): Row {
    return this.#write(this.#keyIn(row), false, {
      first: (own) => own.writer.put(row),
      again: (own, stored) => own.writer.put(stored),
    });
  }

  update(key: unknown, change: unknown): Row {
    this.context.assertOpen();
    return this.#write(this.table.toPrimaryKey(key), true, {
      first: (own) => own.writer.update(key, change),
      again: (own, stored) => own.writer.put(stored),
    });
  }

  delete(key: unknown): boolean {
    if (this.get(key) === undefined) return false;
    const own = this.#ownTable();
    const parts = this.table.toPrimaryKey(key);
    this.#load(own, parts);
    const mark = own.all.mark();
    own.all.run(() => own.writer.delete(key));
    this.#recordDeletion(own, [parts], mark);
    return true;
  }

  deleteRange(...args: Arguments): number {
    const rows = [...this.pass(this.planFor(args, {}))];
    if (rows.length === 0) return 0;
    const own = this.#ownTable();
    for (const row of rows) own.all.load(own, row);
    const mark = own.all.mark();
    const count = own.all.run(() => own.writer.deleteRange(...args));
    const keys = rows.map((row) => this.table.keyOf(row));
    this.#recordDeletion(own, keys, mark);
    return count;
  }

  protected override pass(plan: ScanPlan): RowIterator {
    return this.#own === undefined ? super.pass(plan) : this.#merge(this.#own, plan, true);
  }

  protected override iterate(plan: ScanPlan): RowIterator {
    return this.#own === undefined ? super.iterate(plan) : this.#merge(this.#own, plan, false);
  }

  /** @param seen says which of the own writes to include */
  #merge(own: OwnTable, plan: ScanPlan, isRecorded: boolean, seen = ALL_WRITES): RowIterator {
    const { version, savepoint } = seen;
    const { engine, hidden } = own.all;
    const viewed: ScanPlan = { ...plan, limit: Infinity, filter: undefined };
    const index = own.table.registry.find(plan.index.plan.name, Infinity);
    const rows = new ScanIterator({ ...viewed, interval: hidden.narrow(plan, savepoint) });
    if (isRecorded) this.#context.readSet.addScan(viewed, rows);
    const written = new ScanIterator({ ...viewed, table: own.table, index, version });
    let isAtStart = true;
    return new MergedIterator(plan, rows, written, (row) => {
      const isHidden = own.has(this.table.keyOf(row), version);
      isAtStart &&= isHidden;
      if (isAtStart) hidden.record(plan, rows.lastKey!, engine.savepoint);
      return isHidden;
    });
  }

  /**
   * Runs a statement that stores a row.
   *
   * @param key the primary key of the row, if known
   * @param isKeyRead true if the caller learns from the statement whether there was such a row
   * @param run `first` runs the statement; `again` repeats it with the row that it stored
   */
  #write(
    key: Key | undefined,
    isKeyRead: boolean,
    run: { readonly first: (own: OwnTable) => Row; readonly again: (own: OwnTable, stored: Row) => Row },
  ): Row {
    this.context.assertOpen();
    const own = this.#ownTable();
    const { all } = own;
    if (key !== undefined) this.#load(own, key, isKeyRead);
    let before = key && own.table.rowByKey(key);
    const mark = all.mark();
    let row = all.run(() => run.first(own));
    const stored = this.table.keyOf(row);
    const others = this.#rowsWithSameKey(own, row);
    if (key === undefined || compareKeys(key, stored) !== 0 || others.length > 0) {
      // The statement ran before the rows that it depends on were loaded. Rerun it with them: it may now fail.
      all.undoTo(mark);
      this.#load(own, stored, isKeyRead);
      for (const other of others) all.load(own, other);
      before = own.table.rowByKey(stored);
      row = all.run(() => run.again(own, row));
    }
    this.#followReferences(own, mark, (references) => {
      // If the row was not read, it may be deleted before the commit, so check even its unchanged references.
      loadReferenced(this.#context, references, this.table.name, isKeyRead ? before : undefined, row);
      checkWrittenRow(all.tx, references, own.table, before, row);
    });
    // A row that was not read may differ by the commit, so writing it counts as a change even if it is equal now.
    all.record({ table: this.table.name, row }, isKeyRead && row === before ? [] : [this.table.name]);
    return row;
  }

  #recordDeletion(own: OwnTable, keys: readonly Key[], mark: Mark): void {
    const { name } = this.table;
    let cascades: readonly string[] = [];
    this.#followReferences(own, mark, (references) => {
      loadReferrers(this.#context, references, name, keys);
      const { savepoint } = own.all.engine;
      deleteReferrers(own.all.tx, references, own.table, keys);
      cascades = own.all.tablesChangedSince(savepoint);
    });
    own.all.record({ table: name, row: undefined, keys }, [name, ...cascades]);
  }

  /** Enforces the references that a statement affects, and undoes the statement if that fails. */
  #followReferences({ all }: OwnTable, mark: Mark, follow: (references: References) => void): void {
    const { references } = all;
    if (references === undefined) return;
    try {
      follow(references);
    } catch (error) {
      all.undoTo(mark);
      throw error;
    }
  }

  /** Finds committed rows that share a unique key with `row`, except those already written or loaded. */
  #rowsWithSameKey(own: OwnTable, row: Row): readonly Row[] {
    const found: Row[] = [];
    const { table } = this;
    const { version, readSet } = this.#context;
    for (const unique of own.table.registry.unique) {
      const index = this.indexNamed(unique.plan.name);
      for (const full of unique.keysOf(row)) {
        const interval = prefixInterval(full.slice(0, full.length - table.definition.primaryKey.length));
        // Record the unique key's range as read, except for the row's own entry: `put` does not read that row.
        readSet.add(index, { low: interval.low, high: { parts: full, side: -1, isPrefix: false } });
        readSet.add(index, { low: { parts: full, side: 1, isPrefix: false }, high: interval.high });
        const plan = { table, index, interval, reverse: false, limit: 1, version, filter: undefined };
        for (const other of new ScanIterator({ ...plan, context: this.context }))
          if (!own.has(table.keyOf(other))) found.push(other);
      }
    }
    return found;
  }

  /** Copies the committed row with this key to the transaction's overlay, unless the overlay has it. */
  #load(own: OwnTable, key: Key, isRead = true): void {
    const { table } = this;
    if (isRead) this.#context.readSet.add(table.primary, prefixInterval(key));
    const slot = table.slotOf(key);
    const row = slot < 0 ? undefined : table.rowAt(slot, this.context.version);
    if (row !== undefined) own.all.load(own, row);
  }

  #ownTable(): OwnTable {
    this.#written ??= this.#context.ownTable(this.table.name);
    return this.#written;
  }

  /** The primary key in a row that a caller passes; undefined if it has none, or cannot be read. */
  #keyIn(row: unknown): Key | undefined {
    const { primaryKey } = this.table.definition;
    try {
      const parts = primaryKey.map((field) => (row as Row)[field]);
      return parts.every(isKeyPart) ? parts : undefined;
    } catch {
      return undefined;
    }
  }
}
