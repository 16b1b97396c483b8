// The past of projections across releases, rollbacks and erasures. See README.md.
import { expect, it } from 'vitest';

import { OwnedFolder } from '../../../support/folders/temporary-folders.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { CASES, type Case, type Reach } from './cases.js';
import { Life } from './life.js';

/** Enough lives to reach every case. */
const LIVES = 25;
const STEPS_PER_LIFE = 6;
const STEPS = ['release', 'release', 'release', 'rollBack', 'rollBack', 'erase', 'erase', 'write'] as const;
const LAST_STEPS = ['erase', 'eraseBySearch', 'deleteHistory', 'deleteHistory'] as const;

const { MEMOIR_SEED = 1, MEMOIR_SEEDS = LIVES } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);

const reached = new Set<Case>();
const reach: Reach = (name, condition = true) => void (condition && reached.add(name));

/** Each life runs once, for whichever test asks first. */
const lives = new Map<number, Promise<void>>();

function lifeOf(seed: number): Promise<void> {
  if (!lives.has(seed)) lives.set(seed, live(new TestRandom(seed)));
  return lives.get(seed)!;
}

async function live(random: TestRandom): Promise<void> {
  using folder = new OwnedFolder();
  const life = new Life(random, folder.path, reach);
  try {
    await life.start();
    for (let left = STEPS_PER_LIFE; left > 0; left--) {
      await life[left > 1 ? random.pick(STEPS) : random.pick(LAST_STEPS)]();
      await life.check();
    }
    await life.close();
    life.checkFiles();
  } catch (cause) {
    await life.close();
    throw new Error(`failed after:\n${life.trace.join('\n')}`, { cause });
  }
}

it.each(SEEDS)('every past read is right or rightly refused, with seed %i', { timeout: 120_000 }, lifeOf);

it('the default seeds reach every case', { timeout: 600_000 }, async () => {
  for (let seed = 1; seed <= LIVES; seed++) await lifeOf(seed);
  expect(CASES.filter((name) => !reached.has(name))).toEqual([]);
});
