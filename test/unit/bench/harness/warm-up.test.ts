import { describe, expect, it } from 'vitest';

import { PASSES_MAX, warmUp, type Times } from '../../../../bench/harness/warm-up.js';

async function passesOf(timesOf: (pass: number) => Times, secondsMax = 60): Promise<number> {
  let passes = 0;
  await warmUp(() => Promise.resolve(timesOf(passes++)), secondsMax);
  return passes;
}

describe('a warm-up', () => {
  it.each([
    ['a level rate', [], 3],
    ['a rate that rises', [80, 40, 20], 6],
    ['a pause in the rise', [20, 20], 5],
    ['a small gain', [10.5], 3],
  ])('ends two passes after the last gain of any workload: %s', async (_, inserts, expected) => {
    expect(await passesOf((pass) => ({ get: 1, insert: inserts[pass] ?? 10 }))).toBe(expected);
  });

  it('is bounded in passes and in time', async () => {
    const rising = (pass: number) => ({ insert: 2 ** -pass });
    expect(await passesOf(rising)).toBe(PASSES_MAX);
    expect(await passesOf(rising, 0)).toBe(2);
  });
});
