import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { LeafStorage, LEAF_SIZE, LEAF_BITS } from '../../../../../src/engine/indexes/tree/leaf-storage.js';
import { lowerBound, SearchHints } from '../../../../../src/engine/indexes/tree/search-hints.js';

type Prefix = readonly [number, number, number];

/** Often equal or adjacent numbers, and the limits, where scaling could round. */
const number = fc.oneof(
  fc.constantFrom(0, 1, 2, 2 ** 47, 2 ** 48 - 2, 2 ** 48 - 1),
  fc.integer({ min: 0, max: 40 }),
  fc.maxSafeNat().map((n) => n % 2 ** 48),
);
const prefix = fc.tuple(number, number, number);

function compare(a: Prefix, b: Prefix): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
}

it('search hints have the order of the prefixes, also for prefixes that are not in the leaf', async () => {
  const prefixes = fc.oneof(
    fc.array(prefix, { minLength: 1, maxLength: 128 }),
    // All prefixes have one of two first numbers.
    fc
      .tuple(fc.array(number, { minLength: 1, maxLength: 2 }), fc.array(prefix, { minLength: 1, maxLength: 128 }))
      .map(([firsts, all]) => all.map(([a, b, c]): Prefix => [firsts[a % firsts.length]!, b, c])),
  );
  await fc.assert(
    fc.property(prefixes, fc.array(prefix), (entries, others) => {
      const leaves = new LeafStorage(1);
      const sorted = entries.toSorted(compare);
      for (const [position, one] of entries.entries()) {
        leaves.chunkOf(0).set(position, Float64Array.from(one), position, 0);
        leaves.orderOf(0)[sorted.indexOf(one)] = position;
      }
      const hints = new SearchHints(1);
      hints.rebuild(0, leaves, entries.length);

      const order = leaves.orderOf(0);
      const stored = Array.from(order.subarray(0, entries.length), (word) => word >> LEAF_BITS);
      expect(stored).toEqual(sorted.map((one) => hints.hintOf(0, Float64Array.from(one), 0)));
      expect(stored).toEqual(stored.toSorted((a, b) => a - b));
      for (const other of [...others, ...entries]) {
        const hint = hints.hintOf(0, Float64Array.from(other), 0);
        for (const word of order.subarray(0, entries.length)) {
          const difference = (word >> LEAF_BITS) - hint;
          const sign = Math.sign(compare(entries[word & (LEAF_SIZE - 1)]!, other));
          if (difference !== 0) expect(sign).toBe(Math.sign(difference));
        }
        const before = order.subarray(0, entries.length).filter((word) => word >> LEAF_BITS < hint);
        expect(lowerBound(order, 0, entries.length, hint)).toBe(before.length);
      }
    }),
  );
});

it('search hints distinguish most entries of a leaf', () => {
  const distinctHints = (entries: readonly Prefix[]): number => {
    const leaves = new LeafStorage(1);
    for (const [position, one] of entries.toSorted(compare).entries())
      leaves.chunkOf(0).set(position, Float64Array.from(one), position, 0);
    new SearchHints(1).rebuild(0, leaves, entries.length);
    return new Set(
      leaves
        .orderOf(0)
        .subarray(0, entries.length)
        .map((word) => word >> LEAF_BITS),
    ).size;
  };
  const indexes = Array.from({ length: 100 }, (_, i) => i);

  expect(distinctHints(indexes.map((i) => [7 + i, 3, 1]))).toBe(100);
  expect(distinctHints(indexes.map((i) => [7, 3, 2 ** 40 + 5 * i]))).toBe(100);
  // Two groups with different first numbers.
  expect(distinctHints(indexes.map((i) => [i < 60 ? 7 : 2 ** 30, 2 ** 20 * i, 1]))).toBe(100);
  expect(distinctHints(indexes.map(() => [7, 3, 1]))).toBe(1);
});
