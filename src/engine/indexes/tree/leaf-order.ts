import type { EntryOrder } from './bulk-load.js';
import { ENTRY_BITS, type EntryArray } from './entry-array.js';
import { LEAF_BITS, LEAF_SIZE, type LeafStorage } from './leaf-storage.js';
import { upperBound, type SearchHints } from './search-hints.js';

/** The ref of a removed entry whose cell is not free yet. */
export const REMOVED = -1;

/** A scratch buffer. The new order grows from its start, and the list of freed cells from its end. */
const newOrder = new Int32Array(LEAF_SIZE);

/**
 * Completes the order of a leaf: sorts the entries that were appended, and frees the cells of removed ones. Changes
 * nothing if a key cannot be compared, for instance because the stack is full.
 *
 * @param sorted how many elements of the order are sorted
 * @param used how many are in use
 * @returns the number of entries
 */
export function completeOrder(
  leaf: number,
  sorted: number,
  used: number,
  storage: LeafStorage,
  hints: SearchHints,
  keys: EntryOrder,
): number {
  const entries = storage.chunkOf(leaf);
  const order = storage.orderOf(leaf);
  const start = storage.startOf(leaf);
  let count = 0;
  let free = LEAF_SIZE;
  for (let i = start; i < start + used; i++) {
    const cell = order[i]! & (LEAF_SIZE - 1);
    if (entries.refs[start + cell] === REMOVED) newOrder[--free] = cell;
    else if (i < start + sorted) newOrder[count++] = order[i]!;
    else place(cell, hints.hintOf(leaf, entries.numbers, (start + cell) << ENTRY_BITS), count++, entries, start, keys);
  }
  for (let i = 0; i < count; i++) order[start + i] = newOrder[i]!;
  for (let i = count; i < used; i++) order[start + i] = newOrder[free++]!;
  return count;
}

/**
 * Frees the cells of removed entries, and leaves the other elements of the order as they are. Sorting a leaf that
 * nobody reads would take ten times as long.
 *
 * @returns how many elements are sorted
 */
export function freeRemoved(leaf: number, sorted: number, used: number, storage: LeafStorage): number {
  const { refs } = storage.chunkOf(leaf);
  const order = storage.orderOf(leaf);
  const start = storage.startOf(leaf);
  let end = start;
  let free = LEAF_SIZE;
  let stillSorted = 0;
  for (let i = start; i < start + used; i++) {
    const packed = order[i]!;
    const cell = packed & (LEAF_SIZE - 1);
    if (refs[start + cell] === REMOVED) newOrder[--free] = cell;
    else order[end++] = packed;
    if (i === start + sorted - 1) stillSorted = end - start;
  }
  for (; end < start + used; end++) order[end] = newOrder[free++]!;
  return stillSorted;
}

/** Inserts an entry into the first `count` elements of the new order. */
function place(cell: number, hint: number, count: number, entries: EntryArray, start: number, keys: EntryOrder): void {
  let at = count;
  for (; at > 0 && newOrder[at - 1]! >> LEAF_BITS > hint; at--) newOrder[at] = newOrder[at - 1]!;
  if (at > 0 && newOrder[at - 1]! >> LEAF_BITS === hint) {
    const isAfter = (other: number): boolean => keys.isBefore(entries, start + cell, entries, start + other);
    for (const end = upperBound(newOrder, 0, at, hint, isAfter); at > end; at--) newOrder[at] = newOrder[at - 1]!;
  }
  newOrder[at] = (hint << LEAF_BITS) | cell;
}

/** Copies refs in key order from the leaf that begins at `start`. The loop is unrolled four times for speed. */
export function copyRefs(
  refs: Int32Array,
  start: number,
  order: Int32Array,
  first: number,
  into: Int32Array,
  to: number,
  count: number,
): void {
  let i = 0;
  for (; i + 4 <= count; i += 4) {
    const a = refs[start + (order[first + i]! & (LEAF_SIZE - 1))]!;
    const b = refs[start + (order[first + i + 1]! & (LEAF_SIZE - 1))]!;
    const c = refs[start + (order[first + i + 2]! & (LEAF_SIZE - 1))]!;
    const d = refs[start + (order[first + i + 3]! & (LEAF_SIZE - 1))]!;
    into[to + i] = a;
    into[to + i + 1] = b;
    into[to + i + 2] = c;
    into[to + i + 3] = d;
  }
  for (; i < count; i++) into[to + i] = refs[start + (order[first + i]! & (LEAF_SIZE - 1))]!;
}
