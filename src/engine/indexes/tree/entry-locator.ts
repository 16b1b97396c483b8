import { grown, NO_INTS } from './entry-array.js';

/** Marks a ref whose entry is deferred. `cellOf` subtracts one, which must not leave the range of 32-bit integers. */
const DEFERRED = 1 - 2 ** 31;

/** Maps a ref to its entry's location: a leaf cell, or an index among the pending entries. Both are below 2 ** 30. */
export class EntryLocator {
  /** By ref: the cell plus one, −1 minus the index of a pending entry, `DEFERRED`, or 0 if there is no entry. */
  #cells: Int32Array;

  /** @param refs `setCell` accepts the refs below this one */
  constructor(refs = 0) {
    this.#cells = refs === 0 ? NO_INTS : new Int32Array(refs);
  }

  get bytes(): number {
    return this.#cells.byteLength;
  }

  /** The number of entries in cells, minus the pending ones. */
  get balance(): number {
    return this.#cells.reduce((sum, cell) => sum + Math.sign(cell), 0);
  }

  /** Takes over the content of another locator. */
  adopt(other: EntryLocator): void {
    this.#cells = other.#cells;
  }

  /** The cell of an entry; negative if it is in none. */
  cellOf(ref: number): number {
    return ref < this.#cells.length ? this.#cells[ref]! - 1 : -1;
  }

  /** Sets the cell of an entry that was pending. */
  setCell(ref: number, cell: number): void {
    this.#cells[ref] = cell + 1;
  }

  delete(ref: number): void {
    this.#cells[ref] = 0;
  }

  setPending(ref: number, index: number): void {
    this.#reserve(ref);
    this.#cells[ref] = -1 - index;
  }

  setDeferred(ref: number): void {
    this.#reserve(ref);
    this.#cells[ref] = DEFERRED;
  }

  isDeferred(ref: number): boolean {
    return this.#cells[ref] === DEFERRED;
  }

  /** The index of an entry that is not deferred among the pending ones; negative if it is not pending. */
  pendingOf(ref: number): number {
    return -1 - (this.#cells[ref] ?? 0);
  }

  #reserve(ref: number): void {
    const capacity = this.#cells.length;
    if (ref >= capacity) this.#cells = grown(this.#cells, new Int32Array(Math.max(ref + 8, Math.ceil(capacity * 1.5))));
  }
}
