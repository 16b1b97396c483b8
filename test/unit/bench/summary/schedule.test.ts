import { expect, it } from 'vitest';

import { runRounds } from '../../../../bench/summary/schedule.js';

/** Runs three rounds of tasks, each of which fails in the given round. */
async function roundsOf(failures: Record<string, number | undefined>) {
  const seen: string[] = [];
  const tasks = Object.entries(failures).map(([name, failing]) => ({
    name,
    measure(round: number) {
      if (round === failing) throw new Error('broken');
      return [];
    },
  }));
  await runRounds(tasks, {
    rounds: 3,
    onRound: (name, _, round) => seen.push(`${name}${round}`),
    onError: (name) => seen.push(`${name} failed`),
  });
  return seen.join(', ');
}

it('runs every group in each round', async () => {
  expect(await roundsOf({ a: undefined, b: undefined })).toBe('a1, b1, a2, b2, a3, b3');
});

it('goes on after a group has failed, and does not repeat it', async () => {
  expect(await roundsOf({ a: 2, b: undefined })).toBe('a1, b1, a failed, b2, b3');
});
