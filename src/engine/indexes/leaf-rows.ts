import type { Row } from '../../codecs/definitions/index-definition.js';
import type { ChunkedArray } from './chunked-array.js';
import { LEAF_SIZE } from './tree/leaf-storage.js';
import type { Leaves } from './tree/leaves.js';

// Fills the cache of a tree whose refs are the slots of rows.

/** Larger trees cache no further leaves. With a million entries, the cache does not speed up range scans. */
const ENTRIES_MAX = 250_000;

const slots = new Int32Array(LEAF_SIZE);

/**
 * The current rows of a leaf in key order, if it is cached or worth caching.
 *
 * @param index the leaf's position in the directory
 * @param wanted how many entries the caller is about to read
 */
export function cachedRows(
  leaves: Leaves,
  index: number,
  rows: ChunkedArray<Row>,
  wanted: number,
): readonly Row[] | undefined {
  const { cache } = leaves;
  const leaf = leaves.leafAt(index);
  let list = cache.get(leaf);
  if (list === undefined && leaves.size <= ENTRIES_MAX && cache.countReads(leaf, wanted)) {
    list = readRows(leaves, index, rows);
    cache.set(leaf, list);
  }
  return list;
}

export function readRows(leaves: Leaves, index: number, rows: ChunkedArray<Row>): readonly Row[] {
  const count = leaves.take({ leaf: index, at: 0 }, { leaf: index + 1, at: 0 }, slots, LEAF_SIZE);
  // oxlint-disable-next-line unicorn/no-new-array -- the same kind of array as the other blocks of a scan
  const list = new Array<Row>(count);
  rows.read(slots, count, list);
  return list;
}
