/**
 * Runs the same random histories on memoir and on go-memdb, and compares all results. Both have two tables with every
 * kind of index that both support. Transactions write and read, and are committed, rolled back or run dry; views stay
 * open, and iterators return a few rows at a time, while other transactions run. See README.md.
 */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { randomSeed } from '../../support/random/random-seed.js';
import { runs } from '../../support/setup/runs.js';
import { history, type History } from './history.js';
import { Memdb } from './on-memdb.js';
import { onMemoir } from './on-memoir.js';
import { firstDifference, shrink } from './shrink.js';
import { Tally } from './tally.js';

let memdb: Memdb;
beforeAll(() => {
  memdb = new Memdb();
});
afterAll(() => memdb[Symbol.dispose]());

const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));

/** Runs a history on both, and describes the first different result; undefined if all are equal. */
async function differenceOf(one: History, tally?: Tally): Promise<string | undefined> {
  const theirs = await memdb.run(one);
  tally?.add(one, theirs);
  try {
    return firstDifference(plain(onMemoir(one)), theirs);
  } catch (error) {
    return `memoir threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

/** Runs random histories. fast-check shrinks the values of a failing one; `shrink` then removes steps. */
async function expectEqualResults(seed: number, numRuns: number): Promise<Tally> {
  const tally = new Tally();
  let failing: History | undefined;
  const agrees = async (one: History) => {
    if ((await differenceOf(one, tally)) === undefined) return true;
    failing = one; // the last one is the smallest
    return false;
  };
  await fc.assert(fc.property(history, agrees), { seed, numRuns }).catch((error: unknown) => {
    if (failing === undefined) throw error;
  });
  if (failing === undefined) return tally;
  const { keep, steps } = await shrink(failing, async (one) => (await differenceOf(one)) !== undefined);
  const lines = steps.map((step, i) => `  ${i} ${JSON.stringify(step)}`);
  const difference = await differenceOf({ keep, steps });
  expect.fail(
    [`seed ${seed}: the results differ with ${keep} retained batches, after these steps:`, ...lines, difference].join(
      '\n',
    ),
  );
}

describe('memoir and go-memdb', () => {
  it.each([1, 2])(
    'return the same results for the histories of seed %i, which use every index and statement',
    async (seed) => {
      const tally = await expectEqualResults(seed, Math.max(150, runs(150)));
      expect(tally.histories).toBe(Math.max(150, runs(150)));
      expect(tally.missing()).toEqual([]);
    },
  );

  it('return the same results for other random histories', async () => {
    console.log(`the seed is ${randomSeed}; MEMOIR_SEED=${randomSeed} repeats this run`);
    const start = performance.now();
    const { histories, operations } = await expectEqualResults(randomSeed, runs(200));
    const seconds = (performance.now() - start) / 1000;
    console.log(`${histories} histories, ${operations} operations in ${seconds.toFixed(1)} s`);
  });
});
