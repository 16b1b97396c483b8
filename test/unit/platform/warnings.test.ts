import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { createStore, table } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';
import { warningFilter, warnOnce } from '../../../src/platform/warnings.js';

describe('a warning', () => {
  it('is reported after the call, with its code and fields', async () => {
    const reported: unknown[] = [];
    warnOnce((error) => reported.push(error)).warn('EventsSkipped', { event: 'Paid' }, () => 'skipped');
    expect(reported).toEqual([]);
    await Promise.resolve();
    const fields = { code: 'Warning', reason: 'EventsSkipped', isWarning: true, event: 'Paid' };
    expect(reported).toMatchObject([{ ...fields, message: 'skipped' }]);
  });

  it('about a transaction is reported before transact returns, at a point where onError can write', () => {
    const tables = { tasks: table(z.object({ id: z.int(), level: z.int().default(1) }), { primaryKey: 'id' }) };
    const onError = (): void => void store.transact((tx) => tx.tasks.insert({ id: 2 }));
    const store = createStore({ tables, onError });
    store.transact((tx) => tx.tasks.insert({ id: 1, level: 5 }));
    store.transact((tx) => tx.tasks.update(1, (row) => ({ ...row, level: undefined })));
    expect(store.now().tasks.size).toBe(2);
  });

  it('is reported once for each reason and subject, whatever its example is', async () => {
    const reported: unknown[] = [];
    const { warn } = warnOnce((error) => reported.push(error));
    const message = vi.fn(() => 'text');
    warn('DefaultRestored', { table: 'tasks', path: 'level', key: [1] }, message);
    warn('DefaultRestored', { table: 'tasks', path: 'level', key: [2] }, message);
    warn('DefaultRestored', { table: 'tasks', path: 'owner', key: [3] }, message);
    warn('NameSuspicious', { table: 'tasks', path: 'owner', key: [4] }, message);
    await Promise.resolve();
    expect(reported).toMatchObject([{ key: [1] }, { key: [3] }, { key: [4] }]);
    expect(message).toHaveBeenCalledTimes(3);
  });
});

it('resets the backoff between warnings when a subscription is stuck at a new offset', () => {
  const elapsed = vi.spyOn(platform, 'elapsed');
  onTestFinished(() => elapsed.mockRestore());
  const isNew = warningFilter();
  const isReported = (seconds: number, offset: number) => {
    elapsed.mockReturnValue(seconds * 1000);
    return isNew('SubscriptionStuck', 'broker', offset);
  };
  expect([0, 60, 120, 180].map((seconds) => isReported(seconds, 2))).toEqual([true, true, false, true]);
  expect([181, 240].map((seconds) => isReported(seconds, 5))).toEqual([false, true]);
});
