// Random lives of releases, against a model that knows each value by its identity. CONTRIBUTING.md has an outline.
import { readFileSync } from 'node:fs';

import { beforeEach, expect, it } from 'vitest';

import { useSmallRuns } from '../../support/logs/small-runs.js';
import { randomSeed } from '../../support/random/random-seed.js';
import { changes } from './changes.js';
import { drawLife } from './life.js';
import { runLife, type Failure } from './run.js';
import { shrink } from './shrink.js';

const { MEMOIR_PROGRAMS = 24, MEMOIR_PROGRAM, MEMOIR_LIFE } = process.env;

/** More lives run while a kind of change or move has not taken effect, up to this number. */
const EXTRA_MAX = 500;

const REQUIRED = [
  ...Object.keys(changes),
  'write a row',
  'write a row in an older release',
  'emit an event',
  'expect a stale position',
  'decide',
  'decide without some events',
  'save a snapshot',
  'go back',
  'go forward',
  'run two releases',
  'stop one of two',
  'erase a row',
  'erase a field',
  'serve a client of another release',
  'tell a client to reload',
  'a release is refused',
  'a decision is refused',
  'a process stops',
];

function report({ life, error, trace }: Failure): Error {
  const advice = 'To repeat it, save the last line and set MEMOIR_LIFE to its file.';
  const lines = [`this life fails, see the cause below. ${advice}`, ...trace, JSON.stringify(life)];
  return new Error(lines.join('\n'), { cause: error });
}

beforeEach(useSmallRuns);

it.skipIf(MEMOIR_PROGRAM !== undefined)('a store keeps every value through a life of releases', async () => {
  if (MEMOIR_LIFE !== undefined) {
    const failure = await runLife(JSON.parse(readFileSync(MEMOIR_LIFE, 'utf8')));
    if (failure !== undefined) throw report(failure);
    return;
  }
  const counts = new Map<string, number>();
  const missing = () => REQUIRED.filter((kind) => !counts.has(kind));
  const count = Number(MEMOIR_PROGRAMS);
  let done = 0;
  for (; done < count || (missing().length > 0 && done < count + EXTRA_MAX); done++) {
    const effects: string[] = [];
    const failure = await runLife(drawLife(randomSeed + done), effects);
    if (failure !== undefined) throw report(await shrink(failure));
    for (const kind of effects) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  const lines = Array.from(counts, ([kind, times]) => `${kind}: ${times}`).toSorted();
  console.info(`In ${done} lives from seed ${randomSeed}, these took effect:\n${lines.join('\n')}`);
  expect(missing()).toEqual([]);
});
