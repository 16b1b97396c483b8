import type { Row } from '../../codecs/definitions/index-definition.js';
import { grown } from '../indexes/tree/entry-array.js';
import type { MaintainedIndex } from '../indexes/table-index.js';

/** Initial capacity, in writes. */
const CAPACITY_MIN = 64;
/** A larger capacity, which a large transaction needed, is released when the transaction ends. */
const CAPACITY_KEPT = 2 ** 14;

/** Each write takes four numbers in `#numbers`. `KIND` is twice its kind, plus one if the old row is in the history. */
const WRITE_BITS = 2;
const SLOT = 0;
const SINCE = 1;
const KIND = 2;
const PREVIOUS = 3;

/** The number of recent kinds (see `#tables`) that are searched for a match before a write adds a new kind. */
const KINDS_SEARCHED = 8;

/**
 * The writes of the running transaction, undone from the newest to the oldest. They are stored in columns that the next
 * transaction reuses: with an object per write, the garbage collector would copy those of a large transaction twice.
 */
export class RollbackLog<T> {
  #length = 0;
  #numbers = new Float64Array(CAPACITY_MIN << WRITE_BITS);
  readonly #befores: (Row | undefined)[] = [];
  /**
   * A *kind* of write is a table plus the indexes that changed. These two arrays are indexed by kind. A transaction has
   * few kinds, so storing a kind number instead of two references per write saves memory.
   */
  readonly #tables: (T | undefined)[] = [];
  readonly #changed: (readonly MaintainedIndex[] | undefined)[] = [];
  #kinds = 0;

  /** The number of writes, and so the position of the next one. */
  get length(): number {
    return this.#length;
  }

  /**
   * Records a write to a slot.
   * @param before the row that was in the slot, if any
   * @param since the version at which that row was written
   * @param inHistory true if that row was copied to the history
   * @param changed the indexes whose entries changed; each table has lists of its own
   * @param previous the position of the transaction's previous write to the same slot, or −1
   */
  push(
    table: T,
    slot: number,
    before: Row | undefined,
    since: number,
    inHistory: boolean,
    changed: readonly MaintainedIndex[],
    previous: number,
  ): void {
    const position = this.#length;
    const at = position << WRITE_BITS;
    if (at === this.#numbers.length) this.#numbers = grown(this.#numbers, new Float64Array(2 * at));
    this.#numbers[at + SLOT] = slot;
    this.#numbers[at + SINCE] = since;
    this.#numbers[at + KIND] = 2 * this.#kindOf(table, changed) + (inHistory ? 1 : 0);
    this.#numbers[at + PREVIOUS] = previous;
    this.#befores[position] = before;
    this.#length++;
  }

  tableAt(position: number): T {
    return this.#tables[this.#numbers[(position << WRITE_BITS) + KIND]! >> 1]!;
  }

  slotAt(position: number): number {
    return this.#numbers[(position << WRITE_BITS) + SLOT]!;
  }

  beforeAt(position: number): Row | undefined {
    return this.#befores[position];
  }

  sinceAt(position: number): number {
    return this.#numbers[(position << WRITE_BITS) + SINCE]!;
  }

  isInHistoryAt(position: number): boolean {
    return (this.#numbers[(position << WRITE_BITS) + KIND]! & 1) === 1;
  }

  changedAt(position: number): readonly MaintainedIndex[] {
    return this.#changed[this.#numbers[(position << WRITE_BITS) + KIND]! >> 1]!;
  }

  previousAt(position: number): number {
    return this.#numbers[(position << WRITE_BITS) + PREVIOUS]!;
  }

  /** The row that was in the slot of this write before the transaction began. */
  firstBefore(position: number): Row | undefined {
    let first = position;
    while (this.previousAt(first) >= 0) first = this.previousAt(first);
    return this.#befores[first];
  }

  /** Removes the newest write. */
  pop(): void {
    this.#length--;
    // Clear the reference, so that the row can be garbage-collected.
    this.#befores[this.#length] = undefined;
  }

  clear(): void {
    this.#popAll();
    while (this.#kinds > 0) {
      this.#kinds--;
      this.#tables[this.#kinds] = undefined;
      this.#changed[this.#kinds] = undefined;
    }
    if (this.#befores.length <= CAPACITY_KEPT) return;
    this.#befores.length = this.#tables.length = this.#changed.length = 0;
    this.#numbers = new Float64Array(CAPACITY_MIN << WRITE_BITS);
  }

  // A separate method: V8 compiles a long loop while it runs, and throws that code away if other statements follow.
  #popAll(): void {
    while (this.#length > 0) this.pop();
  }

  #kindOf(table: T, changed: readonly MaintainedIndex[]): number {
    const oldest = Math.max(0, this.#kinds - KINDS_SEARCHED);
    for (let kind = this.#kinds - 1; kind >= oldest; kind--) if (this.#changed[kind] === changed) return kind;
    this.#tables[this.#kinds] = table;
    this.#changed[this.#kinds] = changed;
    return this.#kinds++;
  }
}
