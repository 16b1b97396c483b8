import { describe, expect, it } from 'vitest';

import { randomSeed } from '../../../support/random/random-seed.js';
import { simulateTabs } from '../../../support/tabs/simulate-tabs.js';
import type { Release } from '../../../support/tabs/tab.js';
import type { Mode } from '../../../support/tabs/world.js';

/** The number of seeds in each mode. */
const SEEDS = Number(process.env['MEMOIR_SEEDS'] ?? 2);

/** Returns the number of commands that the user has made in a run, on average. */
async function simulateSeeds(mode: Mode, releases?: readonly Release[]): Promise<number> {
  let commands = 0;
  for (let seed = randomSeed; seed < randomSeed + SEEDS; seed++)
    commands += (await simulateTabs(mode, seed, releases)).commands.length;
  return commands / SEEDS;
}

describe('several tabs on one storage', { timeout: 240_000 + SEEDS * 5000 }, () => {
  it("send each command once and in the user's order, and show only true results", async () => {
    expect(await simulateSeeds('sound')).toBeGreaterThan(5);
  });

  it('go online and send their own commands once while the storage does not answer', async () => {
    expect(await simulateSeeds('stalling')).toBeGreaterThan(5);
  });

  it('keep all guarantees beside tabs of release 0.4', async () => {
    expect(await simulateSeeds('sound', ['present', 'previous'])).toBeGreaterThan(5);
  });

  it('lose and repeat no command beside tabs of release 0.3, or after a rollback to it', async () => {
    expect(await simulateSeeds('mixed')).toBeGreaterThan(5);
  });
});

describe('the simulation of tabs', () => {
  it.each([
    ['commands out of order', 'sound', /has run before/],
    ['a result that is not true', 'sound', /which nothing explains/],
    ['a tab that waits for its storage', 'stalling', /has not told onError/],
  ] as const)('finds %s in the client of release 0.3', async (_, mode, fault) => {
    const runSeeds = async (): Promise<void> => {
      for (let seed = 1; seed <= 200; seed++)
        await simulateTabs(mode, seed, ['released']).catch((error: Error) => {
          if (fault.test(error.message)) throw error;
        });
    };
    await expect(runSeeds()).rejects.toThrow(fault);
  });

  it('repeats a seed exactly', async () => {
    const first = await simulateTabs('sound', 1);
    const second = await simulateTabs('sound', 1);
    expect(second.log).toEqual(first.log);
    expect(second.server.journal).toEqual(first.server.journal);
    expect(second.random.next()).toBe(first.random.next());
  });
});
