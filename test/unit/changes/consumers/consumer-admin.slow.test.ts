import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { retry } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { changeConsumer, listConsumers } from '../../../../src/entries/control.js';
import { openStore, type LogPlan } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { metrics } from '../../../../src/entries/metrics.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { lagOf } from '../../../../src/changes/consumers/consumer-lag.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { tables } from '../../../support/sharing/counters.js';
import { processesOn } from '../../../support/sharing/leased-consumers.js';
import { messagesOf, subscribe, TestSubscriber } from '../../../support/stores/subscribers.js';

const name = 'broker';
const BROKER = { name, from: 1 };
const COPY = { name, initial: true, tables: ['counters'] };
const ALL = ['1: insert x', '2: insert y', '3: insert z'];
const LOAD = ['reset counters', 'rows x,y,z', 'loaded counters'];
const QUIET = { onError: () => undefined };

async function onFolder(options: object = {}, log: LogPlan = fileLog({ dir: testFolder() })) {
  const store = await openStore({ tables, log, environment: 'test', ...options });
  onTestFinished(() => store.close());
  return store;
}

function processes(takeoverMs = 60_000) {
  const medium = new BlockMedium();
  return processesOn(() => Promise.resolve(medium.openErasable()), takeoverMs);
}

type Store = Awaited<ReturnType<typeof onFolder>>;

async function put(store: Pick<Store, 'transact'>, keys = 'xyz'): Promise<void> {
  for (const key of keys) await store.transact((tx) => tx.counters.put({ name: key, value: 1 }));
}

const seek = (store: Store, after: number, dryRun = false) =>
  changeConsumer(store, { name, action: 'seek', after, dryRun });

describe.each<[string, (options?: object) => Promise<Store>]>([
  ['a folder', onFolder],
  ['a shared log', async (options) => (await processes()({ retain: 'all', ...options })).store],
])('on %s', (_, open) => {
  it('reports what is not acknowledged, also without a subscriber, and beyond memory', async () => {
    let now = 0;
    const store = await open({ clock: () => now, keep: { batches: 1 }, retain: 'all' });
    const subscriber = subscribe(store, BROKER, { isHolding: true });
    for (const key of 'xyz') await put(store, key).then(() => (now += 1000));
    await subscriber.gets(...ALL);
    subscriber.messages[0]!.ack();
    const expected = [{ name, status: 'held', offset: 1, lag: 2, ageMs: 2000 }];
    expect(await listConsumers(store)).toEqual(expected);
    subscriber.unsubscribe();
    await expect.poll(() => store.stats().consumers).toEqual(expected);
    expect(
      metrics({ shop: store })
        .text()
        .match(/^memoir_consumer.*/gm),
    ).toEqual([
      'memoir_consumer_offset{store="shop",consumer="broker"} 1',
      'memoir_consumer_lag_batches{store="shop",consumer="broker"} 2',
      'memoir_consumer_age_seconds{store="shop",consumer="broker"} 2',
    ]);
    subscriber.resume();
    expect(await listConsumers(store)).toMatchObject([{ lag: 0, ageMs: 0 }]);
  });

  it('seeks a stuck subscriber forward, and ignores its acks of messages from before the seek', async () => {
    const store = await open(QUIET);
    await put(store);
    const subscriber = new TestSubscriber(messagesOf(store, BROKER).pipe(retry()), { isHolding: true });
    await subscriber.gets(...ALL);
    const report = { before: { offset: 0, status: 'held' }, skipped: { from: 1, to: 2 }, reloaded: [] };
    expect(await seek(store, 2, true)).toEqual(report);
    expect(await seek(store, 2)).toEqual(report);
    await subscriber.gets('3: insert z');
    subscriber.messages[0]!.ack();
    expect(await listConsumers(store)).toMatchObject([{ offset: 2 }]);
    subscriber.resume();
  });

  it('seeks an idle subscriber back, and ends it with an error when its consumer is removed', async () => {
    const store = await open();
    await put(store);
    const subscriber = subscribe(store, BROKER);
    await subscriber.gets(...ALL);
    expect(await seek(store, 0)).toMatchObject({ repeated: { from: 1, to: 3 } });
    await subscriber.gets(...ALL);
    await changeConsumer(store, { name, action: 'remove' });
    expect(String(await subscriber.ends())).toContain('was removed');
    expect(await listConsumers(store)).toEqual([]);
  });

  it('sends all current rows to a subscription again after a reload or a seek', async () => {
    const store = await open();
    await put(store);
    const subscriber = subscribe(store, COPY);
    await subscriber.gets(...LOAD);
    expect(await changeConsumer(store, { name, action: 'reload' })).toMatchObject({ reloaded: ['counters'] });
    await subscriber.gets(...LOAD);
    subscriber.unsubscribe();
    await store.transact((tx) => tx.counters.delete('y'));
    await seek(store, 4);
    await subscribe(store, COPY).gets('reset counters', 'rows x,z', 'loaded counters');
  });

  it('lets a seek repair a consumer whose position a restore has invalidated', async () => {
    const [store, other] = [await open(QUIET), await open()];
    await put(store);
    const subscriber = subscribe(store, BROKER);
    await subscriber.gets(...ALL);
    subscriber.unsubscribe();
    await put(other, 'a');
    await store.restore(await other.snapshot().toBytes());
    await put(store, 'b');
    expect(await listConsumers(store)).toMatchObject([{ status: 'invalid', lag: 1 }]);
    await expect(seek(store, 0)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await seek(store, 1);
    await subscribe(store, BROKER).gets('2: insert b');
  });

  it.each([
    [{ action: 'seek', after: 1 }, 'choose an offset from 0 to 0'],
    [{ action: 'seek' }, 'whole number'],
    [{ action: 'remove', after: 0 }, 'does not take'],
    [{ action: 'remove', dryrun: true }, 'dryrun'],
    [{ action: 'reset' }, 'action must be'],
    [{ action: 'reload', dryRun: true }, 'has loaded no rows'],
    [{ action: 'remove', name: 'nobody' }, 'there is no consumer'],
    [{ action: 'remove', after: undefined, name: 'nobody' }, 'there is no consumer'],
    [{ action: 'seek', after: 0, name: 'own' }, 'its `after` returns'],
  ])('refuses %o', async (change, message) => {
    const store = await open();
    subscribe(store, BROKER);
    subscribe(store, { name: 'own', after: () => undefined });
    await expect(changeConsumer(store, { name, ...change } as never)).rejects.toThrow(message);
  });
});

it('lets no other process take over a consumer until its owner has noticed the seek', async () => {
  const open = processes();
  const [a, b] = [await open(), await open()];
  await put(a.store);
  const first = subscribe(a.store, BROKER, { isHolding: true });
  await first.gets(...ALL);
  const resume = await a.pause();
  const second = subscribe(b.store, BROKER);
  await seek(b.store, 2);
  first.messages[0]!.ack();
  await second.gets();
  resume();
  expect(await first.ends()).toMatchObject({ reason: 'LeaseLost' });
  await listConsumers(a.store);
  await listConsumers(b.store);
  await second.gets('3: insert z');
});

it('removes a name that another process owns', async () => {
  const open = processes(300);
  const [a, b] = [await open(), await open()];
  await put(a.store);
  const subscriber = subscribe(a.store, BROKER);
  await subscriber.gets(...ALL);
  await changeConsumer(b.store, { name, action: 'remove' });
  expect(await listConsumers(a.store)).toEqual([]);
  expect(String(await subscriber.ends())).toContain('was removed');
});

it('sums the lag of many stores', async () => {
  const stores = await openStores({ tables, logs: fileLogs({ dir: testFolder() }), environment: 'test' });
  onTestFinished(() => stores.close());
  for (const tenant of ['a', 'b'])
    await stores.use(
      tenant,
      (store) => {
        subscribe(store, BROKER).unsubscribe();
        return put(store);
      },
      { create: true },
    );
  const text = metrics({ shops: stores }).text();
  expect(text).toContain('memoir_consumer_lag_batches{store="shops",consumer="broker"} 6');
  expect(text).not.toContain('memoir_consumer_offset{');
});

describe('a new named consumer is stored before the next batch', () => {
  it('in a folder', async () => {
    const plan = fileLog({ dir: testFolder() });
    const log = await plan.open();
    const order: string[] = [];
    const save = log.positions!.save.bind(log.positions);
    const append = log.append.bind(log);
    log.positions!.save = (all) => save(all).then(() => void order.push('saved'));
    log.append = (...group) => {
      order.push('appending');
      return append(...group);
    };
    const store = await onFolder({}, { ...plan, open: () => Promise.resolve(log) });
    subscribe(store, { name });
    await put(store, 'x');
    expect(order[0]).toBe('saved');
  });

  it('in a synchronous store', async () => {
    const [dir, killed] = [testFolder(), testFolder()];
    const store = await openStore({ tables, log: fileLog({ dir }), sync: true, environment: 'test' });
    subscribe(store, { name });
    store.transact((tx) => tx.counters.put({ name: 'x', value: 1 }));
    cpSync(join(dir, 'consumers'), join(killed, 'consumers'));
    await store.close();
    cpSync(killed, dir, { recursive: true });
    await subscribe(await onFolder({}, fileLog({ dir })), { name }).gets('1: insert x');
  });

  it('in a shared log', async () => {
    const { store, pause } = await processes()();
    const paused = pause();
    subscribe(store, { name });
    const committed = put(store, 'x');
    const resume = await paused;
    await new Promise((resolve) => setTimeout(resolve, 50));
    const { head } = store;
    resume();
    await committed;
    expect(head).toBe(0);
  });
});

it('applies a seek that cannot be saved, and rejects with a message that a restart may undo it', async () => {
  const dir = testFolder();
  const store = await onFolder(QUIET, fileLog({ dir }));
  await put(store);
  const subscriber = subscribe(store, BROKER);
  await subscriber.gets(...ALL);
  subscriber.unsubscribe();
  await seek(store, 2);
  const file = join(dir, 'consumers');
  rmSync(file);
  mkdirSync(file);
  await expect(seek(store, 1)).rejects.toThrow('was changed, but a restart may undo that');
  expect(store.consumers()).toMatchObject([{ offset: 1 }]);
  rmSync(file, { recursive: true });
});

it('reports a consumer as released once its next batch is deleted', () => {
  const position = { name, lineage: 'a', offset: 3, status: 'held', maxBytes: 1, maxAgeMs: 1 } as const;
  expect([4, 5].map((floor) => lagOf(position, { lineage: 'a', floor, head: 9 }).status)).toEqual(['held', 'released']);
});
