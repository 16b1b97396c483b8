import { LEAF_SIZE } from './leaf-storage.js';

/**
 * The state of a leaf has four numbers: its entries; the elements of its order that are sorted; those that are in use,
 * for entries that are sorted, appended or removed; and its cells.
 */
export const STATE_BITS = 2;
export const COUNT = 0;
export const SORTED = 1;
export const USED = 2;
export const CAPACITY = 3;

/** The states of full-size leaves whose order is complete. */
export function statesOf(counts: Int32Array): Int32Array {
  const states = new Int32Array(counts.length << STATE_BITS).fill(LEAF_SIZE);
  for (let i = 0; i < states.length; i++) if ((i & CAPACITY) < CAPACITY) states[i] = counts[i >> STATE_BITS]!;
  return states;
}
