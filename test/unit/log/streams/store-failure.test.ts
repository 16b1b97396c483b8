import { expect, it, onTestFinished } from 'vitest';

import { createStore, openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { tables } from '../../../support/sharing/counters.js';
import { base, events, paid } from '../../../support/stores/order-projections.js';
import { messagesOf, subscribe, TestSubscriber } from '../../../support/stores/subscribers.js';

const FAILED = { code: 'StoreClosed', reason: 'StoreFailed', cause: { code: 'Damaged' } };

async function opened(closesOnError = false) {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'log', writers: 'many', takeoverMs: 60_000 });
  const onError = (): void => void (closesOnError && store.close());
  const store = await openStore({ tables, log, onError, retain: 'all', environment: 'test' });
  onTestFinished(() => store.close());
  await store.transact((tx) => tx.counters.put({ name: 'x', value: 1 }));
  return { store, log, damage: () => medium.append(medium.last + 1, new Uint8Array(20)) };
}

it.each([{}, { initial: false }, { name: 'broker' }, { after: null }])(
  'fails a stream with %j once, and completes for the next subscriber',
  async (options) => {
    for (const closesOnError of [false, true]) {
      const { store, damage } = await opened(closesOnError);
      const messages = messagesOf(store, { from: 1, ...options });
      // The batches of a plain stream have no `ack`.
      const how = { isHolding: Object.keys(options).length === 0 };
      const first = new TestSubscriber(messages, how);
      await expect.poll(() => first.copy.size).toBe(1);
      damage();
      expect(await first.ends()).toMatchObject(FAILED);
      expect(await new TestSubscriber(messages, how).ends()).toBe('complete');
    }
  },
);

it('fails both the owner of a named subscription with unacknowledged messages, and its standby', async () => {
  const { store, log, damage } = await opened();
  const other = await openStore({ tables, log, onError() {}, retain: 'all', environment: 'test' });
  onTestFinished(() => other.close());
  const owner = subscribe(store, { name: 'broker', from: 1 }, { isHolding: true });
  await owner.gets('1: insert x');
  const waiting = subscribe(other, { name: 'broker' });
  damage();
  expect([await owner.ends(), await waiting.ends()]).toMatchObject([FAILED, FAILED]);
  owner.resume();
});

it('fails a follower once', async () => {
  const { store, damage } = await opened();
  const items = store.follow({ from: 1 });
  await items.next();
  damage();
  await expect(items.next()).rejects.toMatchObject(FAILED);
  expect(await items.next()).toMatchObject({ done: true });
});

it('delivers the remaining batches of a read-only store before the error', async () => {
  const { log, damage } = await opened();
  const reader = await openStore({ tables, log, readOnly: true, onError() {} });
  onTestFinished(() => reader.close());
  const items = reader.follow({ from: 1 });
  const live = subscribe(reader, {});
  damage();
  expect(await live.ends()).toMatchObject(FAILED);
  expect((await items.next()).value).toMatchObject({ offset: 1 });
  await expect(items.next()).rejects.toMatchObject(FAILED);
});

it('fails the streams of a projected store that cannot continue', async () => {
  const store = createStore({ tables: base, events, onError() {} });
  const put = (id: string) => store.transact((tx) => tx.orders.put({ id, customer: 'ada', cents: 1 }));
  put('a');
  const snapshot = await store.snapshot().toBytes();
  put('b');
  const live = subscribe(await store.project(paid()), {}, { isHolding: true });
  await store.restore(snapshot);
  expect(await live.ends()).toMatchObject({ ...FAILED, cause: { code: 'OffsetCompacted' } });
});
