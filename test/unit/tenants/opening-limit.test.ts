import { expect, it, onTestFinished, vi } from 'vitest';

import { OpeningLimit } from '../../../src/tenants/opening-limit.js';

it('starts sixteen at once, and more when one ends or is slow', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const limit = new OpeningLimit();
  const started: (() => void)[] = [];
  for (let i = 0; i < 40; i++) void limit.open(() => new Promise<void>((resolve) => started.push(resolve)));
  expect(started).toHaveLength(16);
  started[0]!();
  await vi.advanceTimersByTimeAsync(1);
  expect(started).toHaveLength(17);
  await vi.advanceTimersByTimeAsync(1001);
  expect(started).toHaveLength(33);
  await vi.advanceTimersByTimeAsync(3000);
});
