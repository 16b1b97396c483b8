import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { randomSeed, seedCount } from '../../../support/random/random-seed.js';
import { liveWithCorrections } from './corrections.js';
import { live, type Life } from './life.js';

const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? seedCount({ usual: 6, few: 2 }));

describe('a simulated cluster of nodes', () => {
  const lives: Life[] = [];
  let shortest: { readonly seed: number; readonly life: Life } | undefined;

  it.each(Array.from({ length: SEEDS }, (_, i) => randomSeed + i))(
    'keeps its guarantees through faults, upgrades and restores (MEMOIR_SEED=%i)',
    async (seed) => {
      const life = await live(seed);
      lives.push(life);
      if (life.answered < (shortest?.life.answered ?? Infinity)) shortest = { seed, life };
      expect(life.answered).toBeGreaterThan(20);
    },
  );

  // Every third seed has nodes without a folder.
  it.each(Array.from({ length: SEEDS / 2 }, (_, i) => randomSeed + i).filter((seed) => seed % 3 !== 0))(
    'keeps its guarantees through undos, merges, erasures and a rebuild (MEMOIR_SEED=%i)',
    async (seed) => expect(await liveWithCorrections(seed)).toBeGreaterThan(0),
  );

  it('gives up copying the history in less than a fifth of the lives', async () => {
    const isRare = () => lives.filter(({ hasGivenUp }) => hasGivenUp).length < lives.length / 5;
    while (!isRare() && lives.length < 6) lives.push(await live(randomSeed + lives.length));
    expect(isRare()).toBe(true);
  });

  it('runs alike for equal seeds, however fast the real time passes', async () => {
    const { seed, life } = shortest ?? { seed: randomSeed, life: await live(randomSeed) };
    const real = setTimeout;
    vi.stubGlobal('setTimeout', (act: () => void) => real(act, 0));
    onTestFinished(() => void vi.unstubAllGlobals());
    expect(await live(seed)).toEqual(life);
  });
});
