// The current rows of projections across releases and rollbacks. See README.md.
import { expect, it } from 'vitest';

import { OwnedFolder } from '../../../support/folders/temporary-folders.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { CASES, type Case } from './cases.js';
import { Life, type Kind } from './life.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

/** Enough lives to reach every case. */
const LIVES = 27;
const RELEASES_PER_LIFE = 7;

const { MEMOIR_SEED = 1, MEMOIR_SEEDS = LIVES } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);

function kindOf(seed: number): Kind {
  if (seed % 9 < 5) return 'correct versions';
  return seed % 9 < 8 ? 'forgotten versions' : 'a truncated log';
}

/** The cases that each life has reached. A life runs once, for whichever test asks first. */
const lives = new Map<number, Promise<readonly Case[]>>();

function lifeOf(seed: number): Promise<readonly Case[]> {
  if (!lives.has(seed)) lives.set(seed, live(seed));
  return lives.get(seed)!;
}

async function live(seed: number): Promise<readonly Case[]> {
  using folder = new OwnedFolder();
  const life = new Life(kindOf(seed), new TestRandom(seed), folder.path);
  try {
    for (let left = RELEASES_PER_LIFE; left > 0; left--) {
      await life.step();
      expect(life.checks.faults).toEqual([]);
    }
    return [...life.checks.reached];
  } catch (cause) {
    throw new Error(`failed after:\n${life.trace.join('\n')}`, { cause });
  } finally {
    await life.close();
  }
}

it.each(SEEDS.map((seed) => [kindOf(seed), seed] as const))(
  'the rows equal their definition, with %s and seed %i',
  { timeout: 120_000 },
  async (_, seed) => void (await lifeOf(seed)),
);

it('the default seeds reach every case', { timeout: 600_000 }, async () => {
  const reached: Case[] = [];
  for (let seed = 1; seed <= LIVES; seed++) reached.push(...(await lifeOf(seed)));
  expect(CASES.filter((name) => !reached.includes(name))).toEqual([]);
});
