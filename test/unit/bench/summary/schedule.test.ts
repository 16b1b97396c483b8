import { expect, it } from 'vitest';

import { runInTime } from '../../../../bench/summary/schedule.js';

/** Runs tasks of three rounds with the given durations. One without a duration fails. */
async function roundsOf(durations: Record<string, number | undefined>, seconds: number) {
  let now = 0;
  const seen: string[] = [];
  const tasks = Object.entries(durations).map(([name, duration]) => ({
    name,
    rounds: 3,
    measure() {
      if (duration === undefined) throw new Error('broken');
      now += duration;
      return [];
    },
  }));
  await runInTime(tasks, {
    elapsed: () => now,
    seconds,
    onRound: (name, _, round) => seen.push(`${name}${round}`),
    onError: (name) => seen.push(`${name} failed`),
  });
  return seen.join(', ');
}

it('gives further rounds to the earlier groups, and what is left to those that still fit', async () => {
  expect(await roundsOf({ a: 10, b: 20, c: 2 }, 57)).toBe('a1, b1, c1, a2, a3, c2, c3');
});

it('gives each group one round, however late it is', async () => {
  expect(await roundsOf({ a: 10, b: 20 }, 5)).toBe('a1, b1');
});

it('goes on after a group has failed, and does not repeat it', async () => {
  expect(await roundsOf({ a: undefined, b: 1 }, 100)).toBe('a failed, b1, b2, b3');
});
