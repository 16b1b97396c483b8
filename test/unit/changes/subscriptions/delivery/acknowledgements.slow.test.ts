import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { concatMap, defer, firstValueFrom, from, lastValueFrom, retry, take, tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';

import { createStore } from '../../../../../src/entries/index.js';
import type { AnyMessage } from '../../../../../src/changes/subscriptions/subscription-types.js';
import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { fakeMinutes } from '../../../../support/async/fake-time.js';
import { openRelease, put, releaseFolder, rowsWith } from '../../../../support/stores/releases.js';
import { messagesOf, subscribe } from '../../../../support/stores/subscribers.js';

const tables = { a: rowsWith(), b: rowsWith() };
const BROKER = { name: 'broker', from: 1, tables: ['a'] };

async function folderWith(count: number) {
  const { log } = releaseFolder();
  const { onError, warnings } = collectWarnings();
  const open = async () => {
    const store = await openRelease({ tables, onError, environment: 'test' }, log);
    onTestFinished(() => store.close());
    return store;
  };
  const store = await open();
  for (let i = 1; i <= count; i++) await put('a', { id: `k${i}` })(store);
  return { store, open, reasons: async () => (await warnings()).map(({ reason }) => reason) };
}

it('advances the position only over contiguously acknowledged messages, and redelivers the rest', async () => {
  const { store, open } = await folderWith(4);
  const first = subscribe(store, BROKER, { isHolding: true });
  await first.gets('1: insert k1', '2: insert k2', '3: insert k3', '4: insert k4');
  expect(first.messages[0]).toMatchObject({ ...(await store.batch(1)), lineage: store.lineage });
  for (const i of [3, 1, 0, 0]) first.messages[i]!.ack();
  first.unsubscribe();
  expect(store.consumers()).toMatchObject([{ name: 'broker', offset: 2 }]);
  expect(store.consumers()[0]).not.toHaveProperty('checkpoint');
  await store.close();
  await subscribe(await open(), BROKER).gets('3: insert k3', '4: insert k4');
});

it('advances the position past filtered-out batches only once earlier messages are acknowledged', async () => {
  const { store } = await folderWith(1);
  const one = subscribe(store, BROKER, { isHolding: true });
  await put('b', { id: 'x' })(store);
  await one.gets('1: insert k1');
  expect(store.consumers()).toMatchObject([{ offset: 0 }]);
  one.resume();
  expect(store.consumers()).toMatchObject([{ offset: 2 }]);
});

it('emits at most `maxUnacked` messages beyond the position', async () => {
  const { store } = await folderWith(4);
  const one = subscribe(store, { ...BROKER, maxUnacked: 2 }, { isHolding: true });
  await one.gets('1: insert k1', '2: insert k2');
  one.messages[1]!.ack();
  await one.gets();
  one.messages[0]!.ack();
  await one.gets('3: insert k3', '4: insert k4');
});

it('accepts an `ack` after unsubscribing, until another subscriber takes over the name', async () => {
  const { store, reasons } = await folderWith(3);
  (await firstValueFrom(messagesOf(store, BROKER))).ack();
  const second = await firstValueFrom(messagesOf(store, BROKER));
  await subscribe(store, BROKER).gets('2: insert k2', '3: insert k3');
  await store.transact((tx) => tx['a']!.delete('k2'));
  await expect.poll(() => store.consumers()[0]!.offset).toBe(4);
  second.ack();
  expect(store.consumers()).toMatchObject([{ offset: 4 }]);
  expect(await reasons()).toEqual(['CopyOutdated']);
});

it.each([BROKER, { from: 1, initial: false }])('loses no message with RxJS `retry`: %j', async (options) => {
  const { store } = await folderWith(5);
  const sent: number[] = [];
  const failing = new Set([2, 4]);
  const send = async ({ offset, ack }: { offset: number; ack: () => void }) => {
    await Promise.resolve();
    if (failing.delete(offset)) throw new Error('the broker is down');
    sent.push(offset);
    ack();
  };
  await lastValueFrom(messagesOf(store, options).pipe(concatMap(send), retry(), take(5)));
  expect(sent).toEqual([1, 2, 3, 4, 5]);
});

it('has one subscriber at a time, and warns if `retry` hides that', async () => {
  const { store, reasons } = await folderWith(0);
  subscribe(store, BROKER);
  const second = lastValueFrom(messagesOf(store, BROKER).pipe(retry(1)));
  await expect(second).rejects.toThrow('is following already');
  expect(await reasons()).toEqual(['SubscriptionStuck']);
});

it('reports a forgotten `ack`, and a subscriber that keeps failing', async () => {
  const pass = fakeMinutes();
  const { onError, warnings } = collectWarnings();
  const store = createStore({ tables, onError });
  subscribe(store, { initial: true, label: 'forgetful' }, { isHolding: true });
  subscribe(store, { initial: true, label: 'idle' });
  subscribe(store, { after: () => new Promise(() => {}), label: 'asking' });
  const fail = tap(() => expect.fail('the index is down'));
  const failing = messagesOf(store, { initial: true, label: 'failing' }).pipe(
    fail,
    retry({ delay: () => new Promise((resolve) => setTimeout(resolve, 5000)) }),
  );
  const subscription = failing.subscribe();
  await pass(0.1);
  // Nothing refers to the promise of `after`.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
  await pass(0.8);
  subscription.unsubscribe();
  const [reported] = await Promise.all([warnings(), pass(0.1)]);
  expect(new Set(reported.map(({ reason, holder }) => `${reason} ${holder}`))).toEqual(
    new Set(['AckMissing forgetful', 'SubscriptionStuck failing', 'SubscriptionStuck asking']),
  );
});

it('lets `close` wait for the messages that the subscriber has got', async () => {
  const { store, open } = await folderWith(2);
  const one = subscribe(store, BROKER, { isHolding: true });
  await one.gets('1: insert k1', '2: insert k2');
  const closed = store.close();
  setTimeout(() => one.resume(), 5);
  await closed;
  expect(one.end).toBe('complete');
  expect((await open()).consumers()).toMatchObject([{ offset: 2 }]);
});

it('fails if the store closes with unacknowledged messages, and completes when `retry` resubscribes', async () => {
  const { store } = await folderWith(2);
  const errors: unknown[] = [];
  const messages = defer(() => messagesOf(store, BROKER));
  const done = lastValueFrom(messages.pipe(tap({ error: (error) => errors.push(error) }), retry()));
  await expect.poll(() => store.stats().subscribers[0]?.offset).toBe(2);
  await store.close();
  await done;
  expect(errors).toMatchObject([{ code: 'StoreClosed', holder: 'broker' }]);
});

it('lets `close` wait for a subscriber that has unsubscribed, and still handles its messages', async () => {
  const { store, open } = await folderWith(2);
  const one = subscribe(store, BROKER, { isHolding: true });
  await one.gets('1: insert k1', '2: insert k2');
  one.unsubscribe();
  setTimeout(() => one.resume(), 5);
  await store.close();
  expect((await open()).consumers()).toMatchObject([{ offset: 2 }]);
});

it('with `after`, holds batches from the last position sent, and advises deleting a foreign position', async () => {
  const { store } = await folderWith(0);
  const one = subscribe(store, { ...BROKER, after: () => undefined }, { isHolding: true });
  await one.gets('progress 0');
  one.resume();
  await put('b', { id: 'x' })(store);
  await expect.poll(() => store.stats().subscribers[0]?.offset).toBe(1);
  one.unsubscribe();
  expect(store.consumers()[0]!.offset).toBe(one.messages.at(-1)!.offset);
  const position = one.messages[0]!.position.replace(store.lineage, 'other');
  const failure = await subscribe(store, { ...BROKER, after: () => position }).ends();
  expect(failure).toMatchObject({ message: expect.stringContaining('delete the position') as unknown });
});

it('emits `caughtUp` after all acknowledgements, and `progress` over filtered batches', async () => {
  const { store } = await folderWith(1);
  for (const id of ['x', 'y']) await put('b', { id })(store);
  const one = subscribe(store, { ...BROKER, markers: true, progressEvery: 2 }, { isHolding: true });
  await one.gets('1: insert k1', 'progress 3');
  one.resume();
  await one.gets('caughtUp 3');
});

it.each([
  [{ name: '' }, 'name must be'],
  [{ name: undefined }, 'name must be'],
  [{ name: 'x' }, 'needs a store from `openStore`'],
  [{ initial: 'yes' }, 'initial must be'],
  [{ initial: true, kinds: ['insert'] }, '`kinds` cannot be used'],
  [{ initial: true, tables: ['c'] }, 'no table "c"'],
  [{ initial: true, maxUnacked: 0 }, 'maxUnacked must be'],
  [{ initial: true, hold: true }, 'no option "hold"'],
  [{ initial: true, erasures: 'replicate' }, 'feeds no replica'],
  [{ initial: false, from: -1 }, 'an offset must be'],
  [{ name: 'x', after: 'text' }, 'must be a function'],
])('refuses the options %j', (options, message) => {
  expect(() => messagesOf(createStore({ tables }), options)).toThrow(message);
});

it('fails a second RxJS subscription to follow()', async () => {
  const { store, reasons } = await folderWith(2);
  const follower = store.follow({ from: 1 });
  const failing = from(follower).pipe(tap(() => expect.fail('the broker is down')));
  await expect(lastValueFrom(failing.pipe(retry(2)))).rejects.toThrow('can be subscribed to once');
  expect(await follower.next()).toEqual({ done: true, value: undefined });
  expect(await reasons()).toEqual(['SubscriptionStuck']);
});

it('reports an unnamed subscriber that fails at each batch, but not a series that only load the rows', async () => {
  const pass = fakeMinutes();
  const { onError, warnings } = collectWarnings();
  const store = createStore({ tables, onError });
  const fail = tap(({ load, ack }: AnyMessage) => (load === undefined ? expect.fail('the index is down') : ack()));
  const failing = messagesOf(store, { initial: true, label: 'failing' }).pipe(fail, retry()).subscribe();
  const shared = messagesOf(store, { initial: true, label: 'shared' });
  for (let i = 0; i < 6; i++) {
    void lastValueFrom(
      shared.pipe(
        tap(({ ack }) => ack()),
        take(2),
      ),
    );
    await pass(0.3);
    store.transact((tx) => tx.a.put({ id: `k${i}` }));
  }
  store.close();
  const [reported] = await Promise.all([warnings(), pass(0.5)]);
  expect(new Set(reported.map(({ holder }) => holder))).toEqual(new Set(['failing']));
  expect(failing.closed).toBe(true);
});
