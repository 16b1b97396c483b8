// Moments that a shortened log has before its oldest snapshot.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { event, openStore, table, valueProjection } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog, type RestoreBackupOptions } from 'memoir/log/file';
import { beforeEach, expect, it } from 'vitest';

import { memoir, valuesIn } from '../../../../cli/test/support/memoir.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

let root: string;
beforeEach(() => void (root = testFolder()));

const logIn = (name: string) => fileLog({ dir: join(root, name), fsync: 'never', segmentBytes: 100 });
const restore = (to: string, options: RestoreBackupOptions) => logIn(to).restore(join(root, 'backup'), options);

/** Removes the first batch, and backs the rest up. */
async function shorten(): Promise<void> {
  const first = readdirSync(join(root, 'data')).find((name) => name.startsWith('log-'))!;
  rmSync(join(root, 'data', first));
  expect(await logIn('data').updateBackup(join(root, 'backup'))).toMatchObject({ floor: 2 });
}

const orders = table(t.strict({ id: t.number, customer: t.string }), { primaryKey: 'id' });
const totals = groupBy({ name: 'totals', of: { orders }, by: 'customer', measures: { n: count() } });
const shop = {
  tables: { orders },
  events: { Ordered: event(t.strict({}), { personal: [] }) },
  projections: [totals],
  stateHash: true,
};

async function fillShop(): Promise<readonly string[]> {
  let time = 0;
  await using store = await openStore({ ...shop, log: logIn('data'), clock: () => time });
  const hashes = [store.stateHash()];
  for (let n = 1; n <= 5; n++) {
    time = 1000 * n;
    await store.transact(
      (tx) => {
        tx.orders.insert({ id: tx.nextId('orders'), customer: 'ada' });
        if (n > 2) tx.orders.update(1, { customer: `heir ${n}` });
        if (n === 4) tx.orders.delete(2);
        tx.emit('Ordered', {}, { stream: `parity-${n % 2}` });
      },
      { id: `order-${n}` },
    );
    hashes.push(store.stateHash());
  }
  await store.saveSnapshot();
  return hashes;
}

it('restores rows, projections, sequences, streams and ids as they were', async () => {
  const hashes = await fillShop();
  await shorten();
  for (const at of [1, 2, 3, 4]) {
    await restore(`at-${at}`, { at });
    await using store = await openStore({ ...shop, log: logIn(`at-${at}`) });
    expect([store.head, store.stateHash(), (await store.asOf(1)).orders.size]).toEqual([at, hashes[at], 1]);
  }
  await expect(restore('gone', { at: 0 })).rejects.toThrow('the offsets 1 to 5 can be restored');
});

it('restores by time from the command line', async () => {
  await fillShop();
  await shorten();
  const past = join(root, 'past');
  expect(await memoir('restore', join(root, 'backup'), past, '--at', '1970-01-01T00:00:02')).toMatchObject({ code: 0 });
  expect(valuesIn(await memoir('rows', past, 'totals', '--json'))).toEqual([{ customer: 'ada', n: 2 }]);
});

function release(field: string, options = {}, name = 'items') {
  const Item = t.intersection([t.type({ id: t.number }), t.partial({ [field]: t.number })]);
  return { tables: { [name]: table(Item as unknown as t.Type<{ id: number }>, { primaryKey: 'id', ...options }) } };
}
type Release = ReturnType<typeof release>;

const first = release('price');
const renamed = release('cost', { aliases: ['items'], fields: { cost: { aliases: ['price'] } } }, 'goods');
const withDefault = release('price', { fields: { price: { default: 9 } } });
const inCents = { ...first, migrate: { items: { 2: ({ id = 0, price = 0 }) => ({ id, price: price * 100 }) } } };
const dropped = { ...release('cost'), drop: ['items.price'] };

/** The first release writes three batches, and the next one a fourth and the snapshot. */
async function deploy(next: Release): Promise<void> {
  const older = await openStore({ ...first, log: logIn('data') });
  for (const rows of [
    [{ id: 1, price: 5 }],
    [{ id: 2, price: 6 }, { id: 3 }],
    [
      { id: 2, price: 7 },
      { id: 3, price: 8 },
    ],
  ])
    await older.transact((tx) => rows.forEach((row) => tx['items']!.put(row)));
  await older.close();
  await using store = await openStore({ ...next, log: logIn('data') });
  await store.transact((tx) => tx[Object.keys(next.tables)[0]!]!.insert({ id: 4 }));
  await store.saveSnapshot();
  await store.close();
  await shorten();
}

async function rowsIn(name: string, definitions: Release, at?: number): Promise<unknown> {
  await using store = await openStore({ ...definitions, log: logIn(name) });
  return [...(await store.asOf(at ?? store.head))[Object.keys(definitions.tables)[0]!]!.scan()];
}

it.each([
  ['a rename', renamed, 2],
  ['a default', withDefault, 2],
  ['a drop', dropped, 2],
  ['a step', inCents, 3],
])("laterReleases: 'keep' lets the newest release read the rows from before %s", async (_, next, at) => {
  await deploy(next);
  await restore('kept', { at, laterReleases: 'keep' });
  expect(await rowsIn('kept', next)).toEqual(await rowsIn('data', next, at));
});

it("laterReleases: 'forget' lets the old release read its rows from before a rename", async () => {
  await deploy(renamed);
  await restore('past', { at: 2, laterReleases: 'forget' });
  expect(await rowsIn('past', first)).toEqual([{ id: 1, price: 5 }, { id: 2, price: 6 }, { id: 3 }]);
  expect(await rowsIn('past', renamed)).toEqual([{ id: 1, cost: 5 }, { id: 2, cost: 6 }, { id: 3 }]);
});

it.each([
  ['rows from before and after a step', inCents, 2, 'keep'],
  ['to forget a step', inCents, 3, 'forget'],
  ['to forget a drop', dropped, 2, 'forget'],
] as const)('refuses %s', async (_, next, at, laterReleases) => {
  await deploy(next);
  const refusal = { code: 'OffsetCompacted', message: expect.stringContaining('the offsets 4 to 4 can be restored') };
  await expect(restore('past', { at, laterReleases })).rejects.toMatchObject(refusal);
});

function counting(version: number, value: t.Mixed = t.number) {
  const { events } = shop;
  const on = { Ordered: (n: number) => n + version };
  return valueProjection({ name: 'count', version, events, value, initial: 0, on });
}

/** Version 1 counts three orders. The next program writes the rest, and the snapshot. */
async function replaceCounting(next: readonly ReturnType<typeof counting>[]): Promise<void> {
  for (const projections of [[counting(1)], next]) {
    await using store = await openStore({ ...shop, projections, log: logIn('data') });
    for (let n = 1; n <= 3; n++) await store.transact((tx) => tx.emit('Ordered', {}));
    if (projections === next) await store.saveSnapshot();
  }
  await shorten();
}

it.each([
  ['a new version', [counting(5)]],
  ['its removal', []],
])("laterReleases: 'forget' restores the old release's projection from before %s", async (_, next) => {
  await replaceCounting(next);
  await restore('past', { at: 2, laterReleases: 'forget' });
  const open = (version: number) => openStore({ ...shop, projections: [counting(version)], log: logIn('past') });
  await expect(open(5)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  for (const orderCount of [3, 4, 5]) {
    await using store = await open(1);
    await store.transact((tx) => tx.emit('Ordered', {}));
    if (orderCount === 4) await store.saveSnapshot();
    expect(store.read(counting(1).read)).toBe(orderCount);
  }
});

it("refuses laterReleases: 'forget' if a later rebuild changed a projection's schema", async () => {
  await replaceCounting([counting(2, t.union([t.number, t.string]))]);
  await expect(restore('past', { at: 2, laterReleases: 'forget' })).rejects.toThrow('the projection count');
});

it('forks a moment before a table was removed', async () => {
  const tables = { orders, notes: orders };
  const older = await openStore({ tables, log: logIn('data'), stateHash: true });
  for (const id of [1, 2, 3])
    await older.transact((tx) => [1, id].map((one) => tx.notes.put({ id: one, customer: `${id}` })));
  const hash = older.stateHash(2);
  await older.close();
  const open = () => openStore({ tables: { orders }, retired: ['notes'], log: logIn('data'), stateHash: true });
  const newer = await open();
  await newer.transact((tx) => tx.orders.put({ id: 1, customer: 'ada' }));
  await newer.saveSnapshot();
  await newer.close();
  await shorten();
  await using store = await open();
  expect((await store.fork({ at: 2 })).stateHash()).toBe(hash);
  expect([...(await store.fork({ at: 2, tables })).now().notes.scan()]).toEqual([
    { id: 1, customer: '2' },
    { id: 2, customer: '2' },
  ]);
});

it("erases values that a projection derived from batches before the log's initial snapshot", async () => {
  {
    await using store = await openStore({ ...shop, log: logIn('data') });
    for (const customer of ['Lovelace', 'Byron']) await store.transact((tx) => tx.orders.put({ id: 1, customer }));
    await using restored = await openStore({ ...shop, log: logIn('past') });
    await restored.restore(await store.snapshot().toBytes());
    await restored.erase({ table: 'orders', key: 1 });
  }
  const dir = join(root, 'past');
  expect(readdirSync(dir).filter((name) => readFileSync(join(dir, name)).includes('Lovelace'))).toEqual([]);
});
