import type { Row } from '../../../codecs/definitions/index-definition.js';
import { grown, NO_INTS } from './entry-array.js';
import type { EntryLocator } from './entry-locator.js';
import { LEAF_BITS, LEAF_SIZE } from './leaf-storage.js';

/** A leaf is cached once scans have requested more entries than this, because caching it costs a full read. */
const READS_MIN = 2 * LEAF_SIZE;

/**
 * The rows of leaves that are read more often than they change, in key order. Scanning these needs neither the refs of
 * the leaf nor the slots of the table, which cost a cache miss for each row. A cached entry takes 8 bytes.
 *
 * Leaves are identified by their number in the storage. Lists never change, so scans can keep them.
 */
export class LeafCache {
  readonly #locator: EntryLocator;
  #lists: (readonly Row[] | undefined)[] = [];
  /** By leaf: the entries that scans have asked for since it last changed. */
  #reads = NO_INTS;
  #size = 0;

  constructor(locator: EntryLocator) {
    this.#locator = locator;
  }

  /** The number of rows in all lists. */
  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#reads.byteLength + 8 * (this.#lists.length + this.#size);
  }

  get(leaf: number): readonly Row[] | undefined {
    return leaf < this.#lists.length ? this.#lists[leaf] : undefined;
  }

  /** Counts entries that a scan asks for, from a leaf that is not cached. Returns true if it should be. */
  countReads(leaf: number, count: number): boolean {
    if (leaf >= this.#reads.length) this.#reads = grown(this.#reads, new Int32Array(2 * leaf + 1));
    this.#reads[leaf]! += count;
    return this.#reads[leaf]! > READS_MIN;
  }

  /** Caches a leaf that is not cached. */
  set(leaf: number, list: readonly Row[]): void {
    while (this.#lists.length <= leaf) this.#lists.push(undefined);
    this.#lists[leaf] = list;
    this.#size += list.length;
  }

  /** Call when entries are added to a leaf, or move. */
  invalidateLeaf(leaf: number): void {
    if (leaf < this.#reads.length) this.#reads[leaf] = 0;
    const list = this.get(leaf);
    if (list === undefined) return;
    this.#lists[leaf] = undefined;
    this.#size -= list.length;
  }

  /** Call before the row of a slot is replaced or deleted, even if its key stays the same. */
  invalidateRow(slot: number): void {
    const cell = this.#size === 0 ? -1 : this.#locator.cellOf(slot);
    if (cell >= 0) this.invalidateLeaf(cell >> LEAF_BITS);
  }

  clear(): void {
    this.#lists = [];
    this.#reads = NO_INTS;
    this.#size = 0;
  }
}
