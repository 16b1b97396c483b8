import { tmpdir } from 'node:os';

import { expect, it } from 'vitest';

import type { Group } from '../../../../bench/harness/group.js';
import { runGroups } from '../../../../bench/summary/schedule.js';

/** Runs two rounds of the groups a and b. Step 0 is the preparation. */
async function stepsOf(failing?: string) {
  const seen: string[] = [];
  function step<A>(name: string, result: A): A {
    if (name === failing) throw new Error('broken');
    seen.push(name);
    return result;
  }
  const groupOf = (part: string): Group => ({
    prepare: () => step(`${part}0`, {}),
    measure: (round) => step(`${part}${round}`, [{ order: { part, rows: 1, heap: 1 }, round, figures: {} }]),
    report: () => '',
  });
  await runGroups(
    { a: groupOf('a'), b: groupOf('b') },
    {
      rounds: 2,
      smoke: true,
      dir: tmpdir(),
      onGroup: (name, { groups }) => seen.push(`${name} has ${groups[name]!.length}`),
      onError: (name) => seen.push(`${name} failed`),
    },
  );
  return seen.join(', ');
}

it('delivers all rounds of a group before the next one begins', async () => {
  expect(await stepsOf()).toBe('a0, a1, a2, a has 2, b0, b1, b2, b has 2');
});

it('delivers nothing of a failed group, and goes on', async () => {
  expect(await stepsOf('a0')).toBe('a failed, b0, b1, b2, b has 2');
  expect(await stepsOf('a2')).toBe('a0, a1, a failed, b0, b1, b2, b has 2');
});
