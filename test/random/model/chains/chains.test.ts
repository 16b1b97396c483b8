// Random lives of a chain of projections. The oracle is the rule of docs/design/projections.md#chained-projections: a
// new store with today's definitions.
import { it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { seedCount } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { Life } from './life.js';

const { MEMOIR_SEED = '1', MEMOIR_SEEDS = seedCount({ usual: 30, few: 10 }) } = process.env;
const SEEDS = Array.from({ length: Number(MEMOIR_SEEDS) }, (_, i) => Number(MEMOIR_SEED) + i);
const STEPS = ['write', 'write', 'release', 'release', 'rebuild', 'erase'] as const;
const ERASURES_DURING_BUILDS = ['releaseAndErase', 'rebuildAndErase', 'failAndErase'] as const;

it.each(SEEDS)(
  'chained projections equal those of a new store after each step, with seed %i',
  { timeout: 60_000 },
  async (seed) => {
    const dir = testFolder();
    const life = new Life(new TestRandom(seed), dir);
    const trace: string[] = [];
    await life.open();
    try {
      await life.write();
      while (trace.length < 12) {
        const step = life.random.bool(0.3) ? life.random.pick(ERASURES_DURING_BUILDS) : life.random.pick(STEPS);
        trace.push(step);
        await life[step]();
        await life.check();
      }
    } catch (cause) {
      throw new Error(`failed after: ${trace.join(', ')}`, { cause });
    } finally {
      await life.close();
    }
  },
);
