// Runs random lives, or the one in the file `MEMOIR_LIFE`.
import { readFileSync } from 'node:fs';

import { expect } from 'vitest';

import { randomSeed } from '../../../support/random/random-seed.js';
import type { Life } from './life.js';
import type { Failure, RunLife } from './run.js';
import { shrink } from './shrink.js';

const { MEMOIR_PROGRAMS, MEMOIR_LIFE } = process.env;

/** More lives run while a kind of change or move has not taken effect, up to this number. */
const EXTRA_MAX = 500;

interface Lives {
  readonly draw: (seed: number) => Life;
  readonly run: RunLife;
  /** Without `MEMOIR_PROGRAMS`. */
  readonly count: number;
  /** The kinds of change and move that must take effect. */
  readonly required: readonly string[];
}

function report({ life, error, trace }: Failure): Error {
  const advice = 'To repeat it, save the last line, set MEMOIR_LIFE to its file, and run only this test.';
  const lines = [`this life fails, see the cause below. ${advice}`, ...trace, JSON.stringify(life)];
  return new Error(lines.join('\n'), { cause: error });
}

export async function checkLives({ draw, run, count: usual, required }: Lives): Promise<void> {
  if (MEMOIR_LIFE !== undefined) {
    const failure = await run(JSON.parse(readFileSync(MEMOIR_LIFE, 'utf8')));
    if (failure !== undefined) throw report(failure);
    return;
  }
  const counts = new Map<string, number>();
  const missing = () => required.filter((kind) => !counts.has(kind));
  const count = Number(MEMOIR_PROGRAMS ?? usual);
  let done = 0;
  for (; done < count || (missing().length > 0 && done < count + EXTRA_MAX); done++) {
    const effects: string[] = [];
    const failure = await run(draw(randomSeed + done), effects);
    if (failure !== undefined) throw report(await shrink(failure, run));
    for (const kind of effects) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  const lines = Array.from(counts, ([kind, times]) => `${kind}: ${times}`).toSorted();
  console.info(`In ${done} lives from seed ${randomSeed}, these took effect:\n${lines.join('\n')}`);
  expect(missing()).toEqual([]);
}
