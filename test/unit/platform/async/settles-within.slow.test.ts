import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { settlesWithin } from '../../../../src/platform/async/settles-within.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['resolves', () => Promise.resolve(), true],
  ['rejects', () => Promise.reject(new Error('no')), true],
  ['never settles', () => new Promise(() => undefined), false],
])('tells whether a promise that %s has settled, and leaves no timer', async (_, promise, isSettled) => {
  const answer = settlesWithin(1000, promise());
  await vi.advanceTimersByTimeAsync(isSettled ? 0 : 1000);
  expect([await answer, vi.getTimerCount()]).toEqual([isSettled, 0]);
});
