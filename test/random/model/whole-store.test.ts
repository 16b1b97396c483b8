// Random programs on a whole store, against a naive model. README.md says how a feature joins them.
import { readFileSync } from 'node:fs';

import { beforeEach, expect, it } from 'vitest';

import { useSmallRuns } from '../../support/logs/small-runs.js';
import { useSmallThresholds } from '../../support/logs/small-thresholds.js';
import { randomSeed } from '../../support/random/random-seed.js';
import { features } from './features.js';
import { Crossings } from './harness/crossings.js';
import { printProgram, runProgram, runSeed, type Failure, type Program } from './harness/program.js';
import { shrink } from './harness/shrink.js';
import { onlineRebuilds } from './features/online-rebuilds.js';
import { standby } from './features/standby.js';
import { subscriptions } from './features/subscriptions.js';

const { MEMOIR_PROGRAMS = 24, MEMOIR_PROGRAM } = process.env;

/** Pairs that are missing then get programs of their own, up to this number. */
const FOCUSED_MAX = 500;

function report({ program, error }: Failure, advice: string): Error {
  return new Error(`this program fails, see the cause below:\n${printProgram(program)}\n${advice}`, { cause: error });
}

async function shrunkReport(failure: Failure, seed: number): Promise<Error> {
  const advice = `It was shrunk from seed ${seed}. To repeat it, save it and set MEMOIR_PROGRAM to its file.`;
  return report(await shrink(features, failure), advice);
}

beforeEach(useSmallRuns);
beforeEach(useSmallThresholds);

it('a whole store does what the model does, in programs that cross all pairs of features', async () => {
  if (MEMOIR_PROGRAM !== undefined) {
    const failure = await runProgram(features, JSON.parse(readFileSync(MEMOIR_PROGRAM, 'utf8')) as Program);
    if (failure !== undefined) throw report(failure, '');
    return;
  }
  const crossed = features.filter((one) => one !== onlineRebuilds && one !== standby);
  const crossings = new Crossings(crossed);
  const count = Number(MEMOIR_PROGRAMS);
  let done = 0;
  for (; done < count || (crossings.missing.length > 0 && done < count + FOCUSED_MAX); done++) {
    const seed = randomSeed + done;
    const missing = done < count ? [] : crossings.missing;
    const failure = await runSeed(crossed, seed, crossings, missing[seed % missing.length]);
    if (failure !== undefined) throw await shrunkReport(failure, seed);
  }
  console.info(`Of ${done} programs from seed ${randomSeed}, these have crossed each pair:\n${crossings.toString()}`);
  expect(crossings.missing).toEqual([]);
});

// An online build races with writes. Above, one program decides the next, so a race would change them all.
it.skipIf(MEMOIR_PROGRAM !== undefined)('a store with online rebuilds agrees with the model', async () => {
  const used = features.filter((one) => one !== standby);
  for (let seed = randomSeed; seed < randomSeed + Number(MEMOIR_PROGRAMS) / 2; seed++) {
    const failure = await runSeed(used, seed, undefined, [onlineRebuilds.name]);
    if (failure !== undefined) throw await shrunkReport(failure, seed);
  }
});

// A standby races with writes, too.
it.skipIf(MEMOIR_PROGRAM !== undefined)('a store that a standby takes over agrees with the model', async () => {
  for (let seed = randomSeed; seed < randomSeed + Number(MEMOIR_PROGRAMS) / 6; seed++) {
    const failure = await runSeed(features, seed, undefined, [standby.name, subscriptions.name]);
    if (failure !== undefined) throw await shrunkReport(failure, seed);
  }
});
