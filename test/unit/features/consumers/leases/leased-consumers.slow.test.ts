import { expect, it } from 'vitest';

import { getOrInsert } from '../../../../../src/platform/collections/maps.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { MAILER, offsetsOf, processesOn, testLeasedConsumers } from '../../../../support/sharing/leased-consumers.js';

const media = new Map<string, BlockMedium>();
const connect = (name: string) => Promise.resolve(getOrInsert(media, name, () => new BlockMedium()).openErasable());

/** Processes whose block store lacks some optional methods. */
const processes = (lacking: object = {}) =>
  processesOn(async (name) => Object.assign(await connect(name), lacking), 60_000);

testLeasedConsumers(connect, 90);

it('stores positions by `transaction` if the block store has no `putIf`, and refuses without both', async () => {
  const open = processes({ putIf: undefined });
  const { store, write } = await open();
  await write(3);
  const loop = store.follow(MAILER);
  await offsetsOf(loop, 2);
  await Promise.all([loop.next(), store.close()]);
  expect(await offsetsOf((await open()).store.follow(MAILER), 1)).toEqual([3]);

  const plain = await processes({ putIf: undefined, transaction: undefined })();
  expect(() => plain.store.follow(MAILER)).toThrow('putIf');
});

it.each([false, true])('refuses a position that a restore has replaced; same lineage: %s', async (isSame) => {
  const open = processes();
  const [a, b] = [await open(), await open()];
  await a.write(1);
  const snapshot = await a.store.snapshot().toBytes();
  await b.write(2);
  await b.store.follow({ ...MAILER, from: 4 }).return!();
  const running = b.store.follow({ name: 'cache', hold: true, markers: true });
  await running.next();
  await a.store.sync();
  await a.store.restore(snapshot, isSame ? { lineage: a.store.lineage } : {});
  expect((await running.next()).value).toMatchObject({ marker: 'reset', offset: 1 });
  await a.write(4);
  expect(await offsetsOf(running, 1)).toEqual([2]);
  await b.store.close();

  const { store } = await open();
  expect(store.consumers()).toMatchObject([{ status: 'invalid' }, { status: 'held', offset: 1 }]);
  await expect(store.follow(MAILER).next()).rejects.toMatchObject({ code: 'LineageChanged', holder: 'mailer' });
  await store.removeConsumer('mailer');
});

it('keeps a position across a restore of the present state, an erasure and `compact`', async () => {
  const open = processes();
  const [a, b] = [await open(), await open()];
  await a.store.transact((tx) => tx.counters.put({ name: 'ada lovelace', value: 1 }));
  await a.store.follow({ ...MAILER, from: 2 }).return!();
  await a.store.restore(await a.store.snapshot().toBytes());
  await a.store.close();
  await b.store.erase({ table: 'counters', key: 'ada lovelace' });
  await b.write(4);
  b.store.compact(b.store.head);
  await b.compact();
  expect(await offsetsOf(b.store.follow(MAILER), 3)).toEqual([2, 3, 4]);
});

it('creates no consumer from bad options, or beyond the limits', async () => {
  const { store } = await processes()();
  expect(() => store.follow({ ...MAILER, markers: true, progressEvery: 0 })).toThrow('progressEvery');
  expect(() => store.follow({ ...MAILER, name: 'x'.repeat(201) })).toThrow('at most 200 characters');
  await expect(store.follow({ ...MAILER, from: 9 }).next()).rejects.toMatchObject({ code: 'OffsetInFuture' });
  expect(store.consumers()).toEqual([]);
  for (let i = 0; i < 1000; i++) store.follow({ ...MAILER, name: `${i}`.padEnd(200, '名') });
  await expect(store.follow(MAILER).next()).rejects.toThrow('at most 1000 named consumers');
  expect(store.consumers()).toHaveLength(1000);
});
