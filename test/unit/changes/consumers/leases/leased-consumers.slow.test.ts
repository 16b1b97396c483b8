import { expect, it } from 'vitest';

import { collectWarnings } from '../../../../support/assertions/warnings.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { MAILER, processesOn, register, testLeasedConsumers } from '../../../../support/sharing/leased-consumers.js';
import { readNamed } from '../../../../support/stores/named-reader.js';
import { subscribe } from '../../../../support/stores/subscribers.js';

const media = new Map<string, BlockMedium>();
const connect = (name: string) =>
  Promise.resolve(media.getOrInsertComputed(name, () => new BlockMedium()).openErasable());

/** Processes whose block store lacks some optional methods. */
const processes = (lacking: object = {}) =>
  processesOn(async (name) => Object.assign(await connect(name), lacking), 60_000);

testLeasedConsumers(connect, 90);

it('stores positions by `transaction` if the block store has no `putIf`, and refuses without both', async () => {
  const open = processes({ putIf: undefined });
  const { store, write } = await open();
  await write(3);
  const loop = readNamed(store, MAILER);
  await loop.take(2);
  loop.finish();
  await store.close();
  expect(await readNamed((await open()).store, MAILER).take(1)).toEqual([3]);

  const plain = await processes({ putIf: undefined, transaction: undefined })();
  expect(() => readNamed(plain.store, MAILER)).toThrow('putIf');
});

it.each([false, true])('refuses a position that a restore has replaced; same lineage: %s', async (isSame) => {
  const open = processes();
  const [a, b] = [await open(), await open()];
  await a.write(1);
  const snapshot = await a.store.snapshot().toBytes();
  await b.write(2);
  await register(b.store, { ...MAILER, from: 4 });
  const running = subscribe(b.store, { name: 'cache', initial: true, tables: ['counters'] });
  await expect.poll(() => running.copy.size).toBe(3);
  await a.store.sync();
  await a.store.restore(snapshot, isSame ? { lineage: a.store.lineage } : {});
  await expect.poll(() => running.copy.size).toBe(1);
  await a.write(4);
  await expect.poll(() => running.copy.size).toBe(5);
  await b.store.close();

  const { store } = await open();
  expect(store.consumers()).toMatchObject([{ status: 'invalid' }, { status: 'held', offset: 5 }]);
  await expect(readNamed(store, MAILER).next()).rejects.toMatchObject({ code: 'LineageChanged', holder: 'mailer' });
  await store.removeConsumer('mailer');
});

it('keeps a position across a restore of the present state, an erasure and `compact`', async () => {
  const open = processes();
  const [a, b] = [await open(), await open()];
  await a.store.transact((tx) => tx.counters.put({ name: 'ada lovelace', value: 1 }));
  await register(a.store, { ...MAILER, from: 2 });
  await a.store.restore(await a.store.snapshot().toBytes());
  await a.store.close();
  await b.store.erase({ table: 'counters', key: 'ada lovelace' });
  await b.write(4);
  b.store.compact(b.store.head);
  await b.compact();
  expect(await readNamed(b.store, { ...MAILER, erasures: 'handled' }).take(3)).toEqual([2, 3, 4]);
});

it('creates no consumer from bad options, or beyond the limits', async () => {
  const { onError, warnings } = collectWarnings();
  const { store } = await processes()({ onError });
  expect(() => readNamed(store, { ...MAILER, markers: true, progressEvery: 0 })).toThrow('progressEvery');
  await expect(readNamed(store, { ...MAILER, name: 'x'.repeat(201) }).next()).rejects.toThrow('at most 200 characters');
  await expect(readNamed(store, { ...MAILER, from: 9 }).next()).rejects.toMatchObject({ code: 'OffsetInFuture' });
  expect(store.consumers()).toEqual([]);
  for (let i = 0; i < 1000; i++) readNamed(store, { ...MAILER, name: `${i}`.padEnd(200, '名') });
  await expect(readNamed(store, MAILER).next()).rejects.toThrow('at most 1000 named consumers');
  expect(store.consumers()).toHaveLength(1000);
  // The name has failed twice in a row.
  expect(await warnings()).toMatchObject([{ reason: 'SubscriptionStuck', holder: 'mailer' }]);
});
