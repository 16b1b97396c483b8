import { retry, tap } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { openStore, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import type { AnyMessage } from '../../../src/changes/subscriptions/subscription-types.js';
import { platform } from '../../../src/platform/platform.js';
import { healthChecks } from '../../../src/tools/lifecycle/health.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { TestTarget } from '../../support/stores/handled-messages.js';
import { messagesOf } from '../../support/stores/subscribers.js';

const tables = { cells: table(z.object({ id: z.number() }), { primaryKey: 'id' }) };
const COPY = { initial: true, tables: ['cells'] };
const NAMED = { ...COPY, name: 'copy' };

/** A store whose load has three chunks. */
async function filled() {
  let skippedMs = 0;
  const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => performance.now() + skippedMs);
  const store = await openStore({
    tables,
    log: fileLog({ dir: testFolder(), fsync: 'never' }),
    environment: 'test',
    onError: () => {},
  });
  onTestFinished(() => store.close().finally(() => elapsed.mockRestore()));
  await store.transact((tx) => Array.from({ length: 1200 }, (_, id) => tx.cells.put({ id })));
  const isHealthy = healthChecks({ store } as never, undefined).get('/health/subscriptions')!;
  return { store, isHealthy, skip: (seconds: number) => void (skippedMs += seconds * 1000) };
}

it.each([
  ['with', NAMED],
  ['without', COPY],
])('fails if a load %s a name keeps restarting, until it gets further', async (_, options) => {
  const { store, isHealthy, skip } = await filled();
  let failsAt = 500;
  let resets = 0;
  const write = tap(({ marker, changes, ack }: AnyMessage) => {
    if (marker === 'reset') resets++;
    if (changes[0]?.key === failsAt) throw new Error('refused');
    ack();
  });
  const subscription = messagesOf(store, options)
    .pipe(write, retry({ delay: 5 }))
    .subscribe();
  onTestFinished(() => subscription.unsubscribe());
  async function isHealthyAfter(seconds: number) {
    skip(seconds);
    const before = resets;
    await expect.poll(() => resets).toBeGreaterThan(before + 1);
    return isHealthy();
  }
  expect([await isHealthyAfter(0), await isHealthyAfter(40), await isHealthyAfter(21)]).toEqual([true, true, false]);
  failsAt = 1000;
  expect([await isHealthyAfter(0), await isHealthyAfter(40), await isHealthyAfter(21)]).toEqual([true, true, false]);
  failsAt = -1;
  await expect.poll(() => store.stats().subscriptions).toBeUndefined();
  skip(3600);
  expect(await isHealthy()).toBe(true);
});

it('fails while the handler of a load fails, but not for an idle subscription', async () => {
  const { store, isHealthy, skip } = await filled();
  const target = new TestTarget(messagesOf(store, NAMED), 'down');
  await target.isCalled(0);
  skip(61);
  expect(await isHealthy()).toBe(false);
  target.resume();
  await expect.poll(() => target.handled.at(-1)?.marker).toBe('loaded');
  skip(3600);
  expect(await isHealthy()).toBe(true);
});

it.each([
  ['fails for an abandoned load until its name is removed', NAMED, false],
  ['forgets an abandoned load without a name', COPY, true],
])('%s', async (_, options, expected) => {
  const { store, isHealthy, skip } = await filled();
  const target = new TestTarget(messagesOf(store, options), 'down', { retry: { times: 0 } });
  await expect.poll(() => target.end).toBeDefined();
  skip(61);
  expect(await isHealthy()).toBe(expected);
  if ('name' in options) await store.removeConsumer('copy');
  expect([await isHealthy(), store.stats().subscriptions]).toEqual([true, undefined]);
});
