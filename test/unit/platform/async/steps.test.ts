import { expect, it } from 'vitest';

import { resolvedNow, runSteps, runStepsNow, settled, type Steps } from '../../../../src/platform/async/steps.js';

/** Adds the values that a function returns, and counts those that it throws. */
function* sum(valueAt: (i: number) => number | Promise<number>): Steps<string> {
  let [total, failures] = [0, 0];
  for (let i = 0; i < 4; i++) {
    try {
      total += yield* settled(valueAt(i));
    } catch {
      failures++;
    }
  }
  return `${total}, ${failures} failed`;
}

const valueAt = (i: number): number => {
  if (i === 1) throw new Error('one');
  return i;
};

it('runSteps and runStepsNow give the same result, whether the steps yield promises or values', async () => {
  expect(runStepsNow(sum(valueAt))).toBe('5, 1 failed');
  expect(await runSteps(sum(valueAt))).toBe('5, 1 failed');
  expect(await runSteps(sum((i) => Promise.resolve(i).then((value) => valueAt(value))))).toBe('5, 1 failed');
});

it('steps unwrap a `resolvedNow` promise synchronously, and other code can use it as a promise', async () => {
  expect(runStepsNow(sum(resolvedNow))).toBe('6, 0 failed');
  expect(await runSteps(sum((i) => resolvedNow(i).then((value) => 2 * value)))).toBe('12, 0 failed');
});

it('synchronous steps refuse to wait', () => {
  expect(() => runStepsNow(sum(() => Promise.resolve(1)))).toThrow('waits for no promise');
});
