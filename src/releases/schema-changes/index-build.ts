import { type MemoirError, show } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';
import { nullHint } from '../../txn/writes/write-row.js';
import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { prefixInterval } from '../../codecs/keys/key-range.js';
import type { ChunkedArray } from '../../engine/indexes/chunked-array.js';
import type { AnyIndexHistory } from '../../engine/indexes/removed-entries/index-history.js';
import type { EntryPosition } from '../../engine/indexes/tree/leaf-storage.js';
import type { OrderedTree } from '../../engine/indexes/tree/ordered-tree.js';
import type { TableIndex, UnfinishedIndex, UniqueConflict } from '../../engine/indexes/table-index.js';

export interface IndexedTable {
  readonly name: string;
  readonly rows: ChunkedArray<Row>;
  keyOf(row: Row): Key;
}

/** Rows indexed between two checks of the clock. */
const ROWS_PER_CHECK = 8;

/** Pending entries are flushed at this count. Sorting so few takes much less than a time slice. */
const PENDING_MAX = 64;

/** A `UniqueViolation` lists at most this many rows. */
const LISTED_MAX = 8;

/**
 * Builds an index while the table is written to. Slots before `#nextSlot` are indexed: writes to them, and undos,
 * update the index. Later slots are indexed when the build reaches them. An unfinished index never rejects a write:
 * rows that it cannot accept are recorded and retried between transactions, when the rows that remain are committed.
 *
 * Nobody can read the index before it is published, so it writes no history.
 */
export class IndexBuild implements UnfinishedIndex {
  readonly plan: IndexDefinition;
  readonly tree: OrderedTree;
  readonly history: AnyIndexHistory;
  isConstraint = false;
  readonly #table: IndexedTable;
  /** The version given to entries of rows that were there before the build reached them. */
  readonly #version: number;
  /** The first slot that is not indexed yet. */
  #nextSlot = 0;
  /** Indexed slots whose row has no entries, because its key is invalid. */
  readonly #invalid = new Set<number>();
  /** Indexed slots whose row had the key of another row when it was written. */
  readonly #conflicting = new Set<number>();

  /** The last row found to have an invalid key. */
  #lastInvalidRow: Row | undefined;

  constructor(
    readonly index: TableIndex,
    table: IndexedTable,
    version: number,
  ) {
    ({ plan: this.plan, tree: this.tree, history: this.history } = index);
    this.#table = table;
    this.#version = version;
  }

  /**
   * Indexes rows until `isOver` returns true. Call between transactions.
   * @returns true if the index has every row
   * @throws `UniqueViolation` naming the rows that share a key, `MissingValue`, `KeyInvalid`, and what callbacks throw
   */
  advance(isOver: () => boolean): boolean {
    this.#retry();
    const { rows } = this.#table;
    while (this.#nextSlot < rows.length) {
      const slot = this.#nextSlot++;
      const row = rows.at(slot);
      if (row !== undefined) this.#add(slot, row);
      if (this.#nextSlot % ROWS_PER_CHECK !== 0) continue;
      this.index.tree.flush(PENDING_MAX);
      if (isOver()) return false;
    }
    return true;
  }

  /** Indexes all rows, also duplicates, so that the index can refuse further ones. Call between transactions. */
  completeAsConstraint(): void {
    const { rows } = this.#table;
    this.#nextSlot = Infinity;
    for (let slot = 0; slot < rows.length; slot++) {
      const row = rows.at(slot);
      if (row !== undefined) this.insert(slot, row, this.#version);
    }
    this.endTransaction();
    this.isConstraint = true;
  }

  get progress(): { readonly done: number; readonly of: number } {
    return { done: this.#nextSlot, of: this.#table.rows.length };
  }

  /** Runs callbacks before anything changes. An unfinished index rejects no row. */
  prepare(row: Row): void {
    this.#isValid(row);
  }

  needsUpdate(slot: number, before: Row | undefined, after: Row | undefined): boolean {
    if (slot >= this.#nextSlot) return false;
    try {
      return this.index.needsUpdate(slot, before, after);
    } catch {
      return true;
    }
  }

  remove(slot: number, row: Row): void {
    if (slot >= this.#nextSlot || this.#invalid.delete(slot)) return;
    this.#conflicting.delete(slot);
    this.index.undoInsert(slot, row);
  }

  insert(slot: number, row: Row, version: number): void {
    if (slot >= this.#nextSlot) return;
    if (!this.#isValid(row)) {
      this.#invalid.add(slot);
      return;
    }
    if (this.plan.unique && this.index.findConflict(slot, row) !== undefined) this.#conflicting.add(slot);
    this.index.insert(slot, row, version);
  }

  undoInsert(slot: number, row: Row): void {
    this.remove(slot, row);
  }

  undoRemove(slot: number, row: Row): void {
    this.insert(slot, row, this.#version);
  }

  endTransaction(): void {
    this.index.endTransaction();
  }

  get hasConflicts(): boolean {
    return this.#conflicting.size > 0;
  }

  readonly indexedRowAt = (slot: number): Row | undefined =>
    slot < this.#nextSlot && !this.#invalid.has(slot) ? this.#table.rows.at(slot) : undefined;

  #isValid(row: Row): boolean {
    if (this.#lastInvalidRow === row) return false;
    try {
      this.index.prepare(row);
      this.index.checkKeyLength(row);
      return true;
    } catch {
      this.#lastInvalidRow = row;
      return false;
    }
  }

  /** Indexes a committed row. */
  #add(slot: number, row: Row): void {
    this.index.prepare(row);
    this.index.checkKeyLength(row);
    const conflict = this.plan.unique ? this.index.findConflict(slot, row) : undefined;
    this.index.insert(slot, row, this.#version);
    if (conflict !== undefined) throw this.#violation(conflict);
  }

  /** Retries rows that were not accepted when they were written: they may have been undone or corrected since. */
  #retry(): void {
    for (const slot of Array.from(this.#invalid)) {
      this.#invalid.delete(slot);
      this.#add(slot, this.#table.rows.at(slot)!);
    }
    for (const slot of Array.from(this.#conflicting)) {
      this.#conflicting.delete(slot);
      const row = this.#table.rows.at(slot)!;
      this.index.undoInsert(slot, row);
      this.#add(slot, row);
    }
  }

  #violation({ slot, key }: UniqueConflict): MemoirError {
    const { name, rows } = this.#table;
    const keys = this.#primaryKeysWith(key);
    const listed = keys.map((one) => one.map(show).join(', ')).join(' and ');
    return errorWithHint(
      'UniqueViolation',
      `cannot create the unique index ${name}.${this.plan.name}: the rows with primary keys ${listed} share the key ` +
        `${key.map(show).join(', ')}. Change their keys, or exclude rows with \`where\``,
      { table: name, index: this.plan.name, key, keys, row: rows.at(slot) },
      nullHint(this.plan.name, key),
    );
  }

  #primaryKeysWith(key: Key): readonly Key[] {
    const { tree } = this.index;
    const { rows } = this.#table;
    const { low, high } = prefixInterval(key);
    const position: EntryPosition = { leaf: 0, at: 0 };
    const keys: Key[] = [];
    for (tree.seek(low, position); !tree.isAtEnd(position) && keys.length < LISTED_MAX; tree.next(position)) {
      if (tree.compareAt(position, high) > 0) break;
      keys.push(this.#table.keyOf(rows.at(this.index.slotOf(tree.refAt(position)))!));
    }
    return keys;
  }
}
