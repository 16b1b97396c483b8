import { LeafStorage, LEAF_SIZE, LEAF_BITS, type EntryPosition } from './leaf-storage.js';
import { EntryArray, ENTRY_BITS, grown } from './entry-array.js';
import { completeOrder, copyRefs, freeRemoved, REMOVED } from './leaf-order.js';
import { LeafCache } from './leaf-cache.js';
import { CAPACITY, COUNT, SORTED, STATE_BITS, statesOf, USED } from './leaf-states.js';
import { SearchHints } from './search-hints.js';
import type { EntryOrder, LoadedLeaves } from './bulk-load.js';
import type { EntryBuffer } from './entry-buffer.js';
import { EntryLocator } from './entry-locator.js';

/** Entries that the last leaf keeps when it is split: ascending keys (ids, times) then leave full leaves behind. */
const LAST_LEAF_FILL = LEAF_SIZE - LEAF_SIZE / 8;

/** The read-only placeholder that all trees share until their first entry: one leaf without capacity. */
const EMPTY = oneEmptyLeaf();

/**
 * Ordered entries in leaves of at most 128, and their directory. The caller searches. Each ref occurs once.
 *
 * Writes neither sort nor search a leaf: they append entries and mark removed ones, with half as many cache misses. The
 * next reader of the leaf completes its order, in a microsecond or two.
 */
export class Leaves {
  #storage = EMPTY.storage;
  /** The storage numbers of the leaves, in key order. */
  #directory = EMPTY.directory;
  /**
   * By leaf number: a copy of the leaf's first entry, so that a search need not read the leaf. Outdated for the first
   * leaf of all until that is sorted, since no search needs it.
   */
  firstEntries = EMPTY.firstEntries;
  #hints = EMPTY.hints;
  /** By leaf number: see leaf-states.ts. */
  #states: Int32Array = EMPTY.states;
  readonly #keys: EntryOrder;
  readonly locator = new EntryLocator();
  readonly cache = new LeafCache(this.locator);
  #length = 1;
  #used = 1;
  readonly #free: number[] = [];
  #size = 0;
  #revision = 0;

  constructor(keys: EntryOrder) {
    this.#keys = keys;
  }

  get size(): number {
    return this.#size;
  }

  /** The number of leaves. Only a single leaf may be empty. */
  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    const ofLeaves = this.#directory.byteLength + this.#states.byteLength + this.firstEntries.bytes + this.#hints.bytes;
    return this.#storage.bytes + ofLeaves + this.locator.bytes + this.cache.bytes;
  }

  /** Increases when entries move, which invalidates positions. */
  get revision(): number {
    return this.#revision;
  }

  /** The number of a leaf in the storage and in `firstEntries`. */
  leafAt(index: number): number {
    return this.#directory[index]!;
  }

  /** The storage chunk that contains a leaf's entries. */
  entriesOf(index: number): EntryArray {
    return this.#storage.chunkOf(this.#directory[index]!);
  }

  /** The order of a leaf, from `startOf` on: each entry's hint, and in the lowest bits its cell in the leaf. */
  orderOf(index: number): Int32Array {
    return this.#storage.orderOf(this.#ordered(index));
  }

  /** The search hint of a key prefix in a leaf. */
  hintOf(index: number, head: Float64Array): number {
    return this.#hints.hintOf(this.#directory[index]!, head, 0);
  }

  /** Where a leaf begins in `entriesOf` and `orderOf`. */
  startOf(index: number): number {
    return this.#storage.startOf(this.#directory[index]!);
  }

  /** The index in `entriesOf` of the entry at index `at` in the order of its leaf. */
  cellAt(index: number, at: number): number {
    const leaf = this.#ordered(index);
    const start = this.#storage.startOf(leaf);
    return start + (this.#storage.orderOf(leaf)[start + at]! & (LEAF_SIZE - 1));
  }

  countOf(index: number): number {
    return this.#states[(this.#directory[index]! << STATE_BITS) + COUNT]!;
  }

  /** Sorts the leaf at a directory index if necessary, and returns its storage number. */
  #ordered(index: number): number {
    const leaf = this.#directory[index]!;
    const state = leaf << STATE_BITS;
    const used = this.#states[state + USED]!;
    if (this.#states[state + SORTED] !== used || this.#states[state + COUNT] !== used) this.#completeOrder(leaf);
    return leaf;
  }

  /** How many entries can be appended to a leaf. Frees the cells of removed entries, if that is necessary. */
  roomIn(index: number): number {
    const leaf = this.#directory[index]!;
    const state = leaf << STATE_BITS;
    const used = this.#states[state + USED]!;
    const count = this.#states[state + COUNT]!;
    const capacity = this.#states[state + CAPACITY]!;
    if (used < capacity || count === LEAF_SIZE) return capacity - used;
    if (count === capacity) {
      if (capacity === 0) this.#allocate();
      const larger = this.#storage.growFirst();
      this.#states[state + CAPACITY] = larger;
      return larger - count;
    }
    this.#states[state + SORTED] = freeRemoved(leaf, this.#states[state + SORTED]!, used, this.#storage);
    this.#states[state + USED] = count;
    return capacity - count;
  }

  #allocate(): void {
    const { storage, directory, firstEntries, hints, states } = oneEmptyLeaf();
    this.#storage = storage;
    this.#directory = directory;
    this.firstEntries = firstEntries;
    this.#hints = hints;
    this.#states = states;
  }

  /**
   * Copies the entries from index `from` to `to` of an order to a leaf that has room. Their places in the order of the
   * leaf are determined when it is read.
   */
  append(index: number, run: EntryBuffer, order: Int32Array, from: number, to: number): void {
    const leaf = this.#directory[index]!;
    const state = leaf << STATE_BITS;
    const start = this.#storage.startOf(leaf);
    const used = start + this.#states[state + USED]! - from;
    const cells = this.#storage.orderOf(leaf);
    const entries = this.#storage.chunkOf(leaf);
    const { locator } = this;
    this.cache.invalidateLeaf(leaf);
    for (let i = from; i < to; i++) {
      const cell = cells[used + i]! & (LEAF_SIZE - 1);
      const one = order[i]!;
      const chunk = run.chunkOf(one);
      const at = run.indexInChunk(one);
      const ref = chunk.refs[at]!;
      entries.copyAs(ref, chunk, at, start + cell);
      locator.setCell(ref, (leaf << LEAF_BITS) + cell);
    }
    this.#states[state + USED]! += to - from;
    this.#states[state + COUNT]! += to - from;
    this.#size += to - from;
    this.#revision++;
  }

  /** Sorts a leaf's appended entries and frees its removed cells. Safe to retry after a stack overflow. */
  #completeOrder(leaf: number): void {
    const state = leaf << STATE_BITS;
    const sorted = this.#states[state + SORTED]!;
    const used = this.#states[state + USED]!;
    const count = completeOrder(leaf, sorted, used, this.#storage, this.#hints, this.#keys);
    this.#setCount(leaf, count);
    // Refresh the copy of the leaf's first entry, which may have changed.
    if (count > 0) this.#copyFirstEntry(leaf);
  }

  /** Removes an entry and copies it to `removed`; returns false if this would require a change of the directory. */
  tryRemove(cell: number, ref: number, removed: EntryArray): boolean {
    const leaf = cell >> LEAF_BITS;
    if (this.firstEntries.refs[leaf] === ref || this.#states[(leaf << STATE_BITS) + COUNT]! <= LEAF_SIZE / 4)
      return false;
    this.#removeCell(cell, ref, removed);
    return true;
  }

  /** Prefetches the entry of a ref before its removal, if it is in a leaf. The result is meaningless. */
  prefetch(ref: number): number {
    const cell = this.locator.cellOf(ref);
    if (cell < 0) return 0;
    const { refs, numbers } = this.#storage.chunkOf(cell >> LEAF_BITS);
    const at = this.#storage.startOf(cell >> LEAF_BITS) + (cell & (LEAF_SIZE - 1));
    return refs[at]! + numbers[at << ENTRY_BITS]!;
  }

  /** The directory index of the leaf with a cell. Takes linear time, but needs no key. */
  indexOfCell(cell: number): number {
    return this.#directory.indexOf(cell >> LEAF_BITS);
  }

  /** The version at which the entry in a cell was added. */
  addedIn(cell: number): number {
    const leaf = cell >> LEAF_BITS;
    return this.#storage.chunkOf(leaf).addedAt(this.#storage.startOf(leaf) + (cell & (LEAF_SIZE - 1)));
  }

  isInLeaf(cell: number, index: number): boolean {
    return this.#directory[index] === cell >> LEAF_BITS;
  }

  /** Removes the entry of a ref from any cell of a leaf and copies it to `removed`. */
  remove(index: number, cell: number, ref: number, removed: EntryArray): void {
    const wasFirst = this.firstEntries.refs[cell >> LEAF_BITS] === ref;
    this.#removeCell(cell, ref, removed);
    const count = this.countOf(index);
    // Sorting the leaf also refreshes the copy of its first entry.
    if (wasFirst && index > 0 && count > 0) this.#ordered(index);
    if (count < LEAF_SIZE / 4 && this.#length > 1) this.#merge(index);
  }

  #removeCell(cell: number, ref: number, removed: EntryArray): void {
    const leaf = cell >> LEAF_BITS;
    const entries = this.#storage.chunkOf(leaf);
    const at = this.#storage.startOf(leaf) + (cell & (LEAF_SIZE - 1));
    removed.copyAs(ref, entries, at, 0);
    entries.refs[at] = REMOVED;
    this.#states[(leaf << STATE_BITS) + COUNT]!--;
    this.locator.delete(ref);
    this.#size--;
    this.#revision++;
  }

  /** Splits a full leaf. */
  split(index: number): void {
    const left = this.#ordered(index);
    const right = this.#newLeaf();
    const keep = index === this.#length - 1 ? LAST_LEAF_FILL : LEAF_SIZE / 2;
    this.#moveBetween(left, keep, right, 0, LEAF_SIZE - keep);
    this.#setCount(left, keep);
    this.#setCount(right, LEAF_SIZE - keep);
    if (this.#length === this.#directory.length)
      this.#directory = grown(this.#directory, new Int32Array(this.#length * 2));
    this.#directory.copyWithin(index + 2, index + 1, this.#length);
    this.#directory[index + 1] = right;
    this.#length++;
    this.#copyFirstEntry(right);
    this.#hints.rebuild(left, this.#storage, keep);
    this.#hints.rebuild(right, this.#storage, LEAF_SIZE - keep);
  }

  /** Replaces all leaves. The locator must have the new cells. */
  replace({ size, storage, firstEntries, hints, count }: LoadedLeaves): void {
    this.cache.clear();
    this.#storage = storage;
    this.#directory = count.map((_, leaf) => leaf);
    this.firstEntries = firstEntries;
    this.#hints = hints;
    this.#states = statesOf(count);
    this.#length = this.#used = count.length;
    this.#free.length = 0;
    this.#size = size;
    this.#revision++;
  }

  /** Moves a position to the first entry (negative side) or past the last one. */
  seekEnd(side: number, position: EntryPosition): void {
    position.leaf = side > 0 ? this.#length : 0;
    position.at = 0;
    this.skipLeafEnd(position);
  }

  next(position: EntryPosition): void {
    position.at++;
    this.skipLeafEnd(position);
  }

  /** Moves a position to the previous entry; returns false if there is none. */
  previous(position: EntryPosition): boolean {
    while (position.at === 0) {
      if (position.leaf === 0) return false;
      position.leaf--;
      position.at = this.countOf(position.leaf);
    }
    position.at--;
    return true;
  }

  /** Moves a position at the end of a leaf to the next leaf. */
  skipLeafEnd(position: EntryPosition): void {
    while (position.leaf < this.#length && position.at >= this.countOf(position.leaf)) {
      position.leaf++;
      position.at = 0;
    }
  }

  isAtEnd(position: EntryPosition): boolean {
    return position.leaf >= this.#length;
  }

  /** Writes up to `max` refs between two positions to `into`; moves `from` past them, and returns their number. */
  take(from: EntryPosition, end: EntryPosition, into: Int32Array, max: number): number {
    let taken = 0;
    while (taken < max && (from.leaf < end.leaf || (from.leaf === end.leaf && from.at < end.at))) {
      const last = from.leaf === end.leaf ? end.at : this.countOf(from.leaf);
      const some = Math.min(last - from.at, max - taken);
      const { refs } = this.entriesOf(from.leaf);
      const order = this.orderOf(from.leaf);
      const start = this.startOf(from.leaf);
      copyRefs(refs, start, order, start + from.at, into, taken, some);
      taken += some;
      from.at += some;
      this.skipLeafEnd(from);
    }
    return taken;
  }

  distance(from: EntryPosition, to: EntryPosition): number {
    if (from.leaf > to.leaf || (from.leaf === to.leaf && from.at >= to.at)) return 0;
    let entries = to.at - from.at;
    for (let index = from.leaf; index < to.leaf; index++) entries += this.countOf(index);
    return entries;
  }

  /** The number of leaves that are allocated and not free. */
  get leavesInUse(): number {
    return this.#used - this.#free.length;
  }

  #copyFirstEntry(leaf: number): void {
    const start = this.#storage.startOf(leaf);
    const cell = this.#storage.orderOf(leaf)[start]! & (LEAF_SIZE - 1);
    this.firstEntries.copy(this.#storage.chunkOf(leaf), start + cell, leaf);
  }

  /** Merges a sparse leaf with a neighbour if the result is at most three quarters full, and an empty leaf always. */
  #merge(index: number): void {
    const at = index === this.#length - 1 ? index - 1 : index;
    const x = this.countOf(at);
    const y = this.countOf(at + 1);
    if (x > 0 && y > 0 && x + y > LEAF_SIZE - LEAF_SIZE / 4) return;
    const left = this.#ordered(at);
    const right = this.#ordered(at + 1);
    this.#moveBetween(right, 0, left, x, y);
    this.#setCount(left, x + y);
    this.#setCount(right, 0);
    this.#free.push(right);
    this.#directory.copyWithin(at + 1, at + 2, this.#length);
    this.#length--;
    this.#copyFirstEntry(left);
    this.#hints.rebuild(left, this.#storage, x + y);
  }

  /** Copies `some` entries of a leaf, from index `at` of its order, to the end of leaf `to`, which has `count`. */
  #moveBetween(leaf: number, at: number, to: number, count: number, some: number): void {
    const from = this.#storage.chunkOf(leaf);
    const fromOrder = this.#storage.orderOf(leaf);
    const fromStart = this.#storage.startOf(leaf);
    const into = this.#storage.chunkOf(to);
    const order = this.#storage.orderOf(to);
    const start = this.#storage.startOf(to);
    for (let i = 0; i < some; i++) {
      const cell = order[start + count + i]! & (LEAF_SIZE - 1);
      const fromCell = fromStart + (fromOrder[fromStart + at + i]! & (LEAF_SIZE - 1));
      into.copy(from, fromCell, start + cell);
      this.locator.setCell(from.refs[fromCell]!, (to << LEAF_BITS) + cell);
    }
  }

  /** Sets the number of entries of a leaf whose order is complete. */
  #setCount(leaf: number, count: number): void {
    this.cache.invalidateLeaf(leaf);
    this.#states.fill(count, leaf << STATE_BITS, (leaf << STATE_BITS) + CAPACITY);
  }

  #newLeaf(): number {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    const leaf = this.#used++;
    this.#storage.reserve(leaf);
    if (this.#used << STATE_BITS > this.#states.length) {
      this.#states = grown(this.#states, new Int32Array((this.#used * 2) << STATE_BITS));
      this.firstEntries.grow(this.#used * 2);
      this.#hints.grow(this.#used * 2);
    }
    this.#states[(leaf << STATE_BITS) + CAPACITY] = LEAF_SIZE;
    return leaf;
  }
}

function oneEmptyLeaf() {
  return {
    storage: new LeafStorage(),
    directory: new Int32Array(1),
    firstEntries: new EntryArray(1),
    hints: new SearchHints(1),
    states: new Int32Array(1 << STATE_BITS),
  };
}
