import { describe, expect, it } from 'vitest';

import { median, ratioOf } from '../../../../bench/peers/statistics.js';

describe('median', () => {
  it('returns the middle value, or the mean of the two middle values', () => {
    expect(median([3, 1, 2])).toBe(2);
    expect(median([4, 1, 3, 2])).toBe(2.5);
    expect(median([])).toBeNaN();
  });

  it('does not reorder its argument', () => {
    const values = [3, 1, 2];
    median(values);
    expect(values).toEqual([3, 1, 2]);
  });
});

describe('ratioOf', () => {
  it('divides values of the same round, so that slow rounds cancel out', () => {
    expect(ratioOf([1, 10, 100], [3, 30, 300])).toEqual({ ratio: 3, low: 3, high: 3 });
  });

  it('returns the second-lowest and the second-highest of nine ratios as the interval', () => {
    const ratios = [2.4, 1.7, 2, 1.9, 9, 2.1, 0.1, 2.2, 1.8];
    const ones = ratios.map(() => 1);
    expect(ratioOf(ones, ratios)).toEqual({ ratio: 2, low: 1.7, high: 2.4 });
  });

  it.each([
    [3, 0.95],
    [5, 0.95],
    [9, 0.961],
    [21, 0.973],
  ])('returns an interval that contains the true ratio of %i rounds in %d of all cases', (rounds, expected) => {
    // Normally distributed logarithms around that of 2: the sum of 12 numbers from the Lehmer generator of MINSTD.
    let state = 1;
    const next = () => (state = (state * 16_807) % 2_147_483_647) / 2_147_483_647;
    const normal = () => Array.from({ length: 12 }, next).reduce((sum, value) => sum + value, -6);
    const [cases, ones] = [4000, Array<number>(rounds).fill(1)];
    let covered = 0;
    for (let i = 0; i < cases; i++) {
      const theirs = ones.map(() => 2 * Math.exp(normal() / 10));
      const { low, high } = ratioOf(ones, theirs);
      if (low <= 2 && 2 <= high) covered++;
    }
    expect(Math.abs(covered / cases - expected)).toBeLessThan(0.012);
  });
});
