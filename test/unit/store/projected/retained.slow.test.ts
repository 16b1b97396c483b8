// Background projections with `from: 'retained'`, on a log that has deleted its first batches.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, openStore, projection, readAt, readSnapshot, type Store, type View } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { beforeEach, expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, tables, users } from '../../../support/stores/payment-pipelines.js';

/** Sums the payments by the city of the user. */
const byCity = (from: 'log' | 'retained' = 'retained') =>
  projection({
    name: 'totals',
    from,
    sources: { users },
    events,
    tables,
    on: {
      Paid(tx, { data }) {
        const { city } = tx.users.getOrThrow(data.user);
        tx.totals.put({ user: city, sum: (tx.totals.get(city)?.sum ?? 0) + data.sum });
      },
    },
  });

let dir: string;
let errors: unknown[];
beforeEach(() => {
  dir = testFolder();
  errors = [];
});

const OPTIONS = { tables: { users }, events, onError: (error: unknown) => void errors.push(error) };
const sumsOf = (report: { now(): Pick<View<typeof tables>, 'totals'> }) =>
  Object.fromEntries(Array.from(report.now().totals.scan(), ({ user, sum }) => [user, sum]));

async function open(more: object = {}) {
  const log = fileLog({ dir, fsync: 'never', segmentBytes: 256 });
  const store = await openStore({ ...OPTIONS, log, retain: { batches: 1000 }, keep: { batches: 1 }, ...more });
  onTestFinished(() => store.close());
  return store;
}

type Opened = Awaited<ReturnType<typeof open>>;
type Written = Pick<Opened | Store<{ users: typeof users }, typeof events>, 'transact'>;

const pay = async (store: Written, sum: number) =>
  (await (store as Opened).transact((tx) => tx.emit('Paid', { user: 'ada', sum }))).offset;
const move = async (store: Written, city: string, id = 'ada') =>
  (store as Opened).transact((tx) => tx.users.put({ id, city }));

/** Ada pays 100 in York before the oldest snapshot. After it, she pays 10 there, and 1 in Bath. */
async function fill(store: Opened): Promise<Opened> {
  await move(store, 'York');
  const last = await pay(store, 100);
  await store.saveSnapshot();
  await pay(store, 10);
  await move(store, 'Bath');
  store.compact(last + 1);
  await store.saveSnapshot();
  await pay(store, 1);
  await expect.poll(() => store.retainedFrom).toBe(last + 1);
  return store;
}

it.each([
  ['a folder', () => ({})],
  ['a shared log', () => ({ log: sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'payments' }) })],
])('starts without rows at the oldest snapshot of %s, with the sources of that time', async (_, optionsOf) => {
  const store = await fill(await open(optionsOf()));
  await expect(store.project(byCity('log'))).rejects.toThrow("`from: 'retained'`");
  const report = await store.project(byCity());
  expect(sumsOf(report)).toEqual({ York: 10, Bath: 1 });
  await report.waitFor(await pay(store, 2));
  expect([sumsOf(report), errors]).toEqual([{ York: 10, Bath: 3 }, []]);
});

it("takes no rows from the store's own projection of the same name", async () => {
  const store = await fill(await open({ projections: [byCity()] }));
  expect(sumsOf(await store.project(byCity()))).toEqual({ York: 10, Bath: 1 });
});

it('starts before the oldest batch of a store in memory, also if there is no later one', async () => {
  const store = createStore(OPTIONS);
  await move(store, 'York');
  await pay(store, 100);
  store.compact(await pay(store, 10));
  expect(sumsOf(await store.project(byCity()))).toEqual({ York: 10 });
  store.compact(store.head + 1);
  const report = await store.project(byCity());
  expect(sumsOf(report)).toEqual({});
  await expect(readAt(report, new Date(0), () => {})).rejects.toMatchObject({ code: 'OffsetCompacted' });
});

it('still folds the retained batches from before an erasure', async () => {
  const store = await fill(await open());
  await move(store, 'Hull', 'bob');
  await store.erase({ table: 'users', key: 'bob' });
  expect(sumsOf(await store.project(byCity()))).toEqual({ York: 10, Bath: 1 });
});

it('continues its own snapshot, and is built again once the batches after that are deleted', async () => {
  const store = await open();
  await move(store, 'York');
  await pay(store, 1000);
  const first = await store.project(byCity());
  const snapshot = await readSnapshot(await first.snapshot().toBytes(), { codec: avro });
  first.close();
  await store.saveSnapshot();
  await pay(store, 5);
  store.compact(3);
  await store.saveSnapshot();
  await expect.poll(() => store.retainedFrom).toBe(3);
  const resumed = await store.project(byCity(), { snapshot });
  expect(sumsOf(resumed)).toEqual({ York: 1005 });
  resumed.close();
  await fill(store);
  expect([sumsOf(await store.project(byCity(), { snapshot })), errors]).toEqual([{ York: 10, Bath: 1 }, []]);
});

it('is built again if its unread batches are deleted', async () => {
  const store = createStore(OPTIONS);
  await move(store, 'York');
  const report = await store.project(byCity());
  await expect.poll(() => store.holders().filter(({ kind }) => kind === 'cursor')).toEqual([]);
  for (const sum of [100, 10]) void pay(store, sum);
  store.compact(store.head);
  await report.waitFor(store.head);
  expect(sumsOf(report)).toEqual({ York: 10 });
});

it('starts at the snapshot after a damaged batch, and reports the damage', async () => {
  const store = await open();
  await move(store, 'York');
  await pay(store, 100);
  await store.saveSnapshot();
  await pay(store, 10);
  await store.saveSnapshot();
  await store.close();
  const file = join(dir, 'log-0000000000000001.avro');
  const bytes = readFileSync(file);
  bytes[bytes.indexOf('York')]! ^= 1;
  writeFileSync(file, bytes);
  expect(sumsOf(await (await open()).project(byCity()))).toEqual({ York: 10 });
  expect(errors).toMatchObject([{ code: 'Damaged' }]);
});
