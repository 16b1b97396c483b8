import { LEAF_SIZE } from './leaf-storage.js';

/**
 * Each leaf has four counters: `COUNT` of live entries, `SORTED` elements at the start of its order, `USED` elements
 * (sorted, appended or removed), and its `CAPACITY` in cells.
 */
export const STATE_BITS = 2;
export const COUNT = 0;
export const SORTED = 1;
export const USED = 2;
export const CAPACITY = 3;

/** Creates the counters of sorted, full-capacity leaves from their entry counts. */
export function statesOf(counts: Int32Array): Int32Array {
  const states = new Int32Array(counts.length << STATE_BITS).fill(LEAF_SIZE);
  for (let i = 0; i < states.length; i++) if ((i & CAPACITY) < CAPACITY) states[i] = counts[i >> STATE_BITS]!;
  return states;
}
