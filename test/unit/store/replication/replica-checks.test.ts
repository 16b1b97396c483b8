import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { count, groupBy, pipeline, scanBy } from '../../../../src/entries/folds.js';
import {
  createStore,
  event,
  openReplica,
  openStore,
  readSnapshot,
  table,
  type MemoirError,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const Paid = t.type({ user: t.string, sum: t.number });
const tables = { orders: table(t.type({ id: t.number, user: t.string }), { primaryKey: 'id' }) };
const events = { Paid: event(Paid, { personal: { table: 'orders', key: () => 1, fields: { user: 'erased' } } }) };
const counts = groupBy({ name: 'counts', of: tables, by: 'user', measures: { orders: count() } });
const totalsOf = (version: number) =>
  pipeline({
    name: 'totals',
    version,
    events,
    tables: { totals: table(Paid, { primaryKey: 'user' }) },
    pipe: ({ events: paid, saved }) =>
      paid.pipe(
        scanBy(
          saved.totals,
          ({ data }) => data.user,
          (row, { data }) => ({ user: data.user, sum: (row?.sum ?? 0) + data.sum }),
        ),
      ),
  });
const definitions = { tables, events, projections: [counts, totalsOf(1)], stateHash: true } as const;

/** Gives a replica the batches of a store, after a snapshot if `fromSnapshot` is set. */
async function replicate({ source = {}, own = {}, fromSnapshot = false }) {
  const store = createStore({ ...definitions, ...source });
  const pay = (sum: number) =>
    store.transact((tx) => {
      tx.orders.insert({ id: sum, user: 'ada' });
      tx.emit('Paid', { user: 'ada', sum });
    });
  if (fromSnapshot) pay(10);
  const start = fromSnapshot && { snapshot: await readSnapshot(await store.snapshot().toBytes()) };
  const { onError, warnings } = collectWarnings();
  const replica = openReplica({ ...definitions, onError, ...start, ...own });
  store.changes().subscribe((batch) => replica.apply(JSON.parse(JSON.stringify(batch)) as never));
  [1, 2].forEach(pay);
  expect(replica.store.head).toBe(store.head);
  return { store, replica, warnings };
}

describe('a replica', () => {
  it.each([false, true])('does not warn of a true copy; from a snapshot: %s', async (fromSnapshot) => {
    const { store, replica, warnings } = await replicate({ fromSnapshot });
    expect([replica.store.stateHash(), await warnings()]).toEqual([store.stateHash(), []]);
  });

  it.each([
    ['lacks a projection', [counts]],
    ['has another version of a projection', [counts, totalsOf(2)]],
  ])('warns once if the writer %s', async (_, projections) => {
    const { warnings } = await replicate({ source: { projections } });
    const warning = { reason: 'VersionDiffers', projection: 'totals', offset: 1, isWarning: true };
    expect(await warnings()).toMatchObject([warning]);
  });

  it('warns when the writer changes to another version', async () => {
    const { store, replica, warnings } = await replicate({});
    await store.rebuild(totalsOf(2));
    expect(replica.store.head).toBe(3);
    expect(await warnings()).toMatchObject([{ reason: 'VersionDiffers', projection: 'totals', offset: 3 }]);
  });
});

describe('a replica that follows from the first batch, after the writer has changed a projection', () => {
  it.each([
    ['does not warn if it has the present version', 2, []],
    ['warns if it has the earlier version', 1, [{ reason: 'VersionDiffers', projection: 'totals', offset: 3 }]],
  ])('%s', async (_, version, expected) => {
    const store = createStore(definitions);
    store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    await store.rebuild(totalsOf(2));
    store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 2 }));
    const { onError, warnings } = collectWarnings();
    const replica = openReplica({ ...definitions, projections: [counts, totalsOf(version)], onError });
    const following = replica.follow(store);
    await replica.store.waitFor(store.head);
    expect(await warnings()).toMatchObject(expected);
    replica.close();
    await following;
  });
});

describe('a replica that gets a filtered batch', () => {
  /** Applies the first item of a stream, which reads it from the files of a folder. */
  async function applyFirst(options: object) {
    const dir = testFolder();
    const open = () =>
      openStore({
        ...definitions,
        environment: 'test',
        keep: { batches: 1 },
        retain: 'all',
        log: fileLog({ dir }),
      });
    {
      await using writer = await open();
      for (const id of [1, 2, 3])
        await writer.transact((tx) => [
          tx.orders.insert({ id, user: 'ada' }),
          tx.emit('Paid', { user: 'ada', sum: 1 }),
        ]);
    }
    await using store = await open();
    const item: unknown = JSON.parse(JSON.stringify(await firstValueFrom(store.changes({ from: 1, ...options }))));
    using replica = openReplica(definitions);
    try {
      replica.apply(item as never);
    } catch (error) {
      return [(error as MemoirError).code, replica.store.head];
    }
    return ['applied', replica.store.head];
  }

  it.each([
    { events: ['Paid'] },
    { tables: ['orders'], erasures: 'replicate' },
    { tables: ['orders', 'counts', 'totals'] },
    { tables: ['orders', 'totals'], events: ['Paid'] },
    { where: () => false, events: ['Paid'] },
    { name: 'replica', events: ['Paid'] },
    { initial: true },
  ])('refuses it: %j', async (options) => {
    expect(await applyFirst(options)).toEqual(['OptionInvalid', 0]);
  });

  it('applies it if the filter has left out nothing', async () => {
    using store = createStore(definitions);
    const { changes } = store.transact((tx) => [
      tx.orders.insert({ id: 1, user: 'ada' }),
      tx.emit('Paid', { user: 'ada', sum: 1 }),
    ]);
    const all = [...new Set(changes.map((change) => change.table))];
    expect(await applyFirst({ tables: all, events: ['Paid'] })).toEqual(['applied', 1]);
  });

  it('refuses it from a store in memory', () => {
    using store = createStore(definitions);
    using replica = openReplica(definitions);
    store.transact((tx) => tx.emit('Paid', { user: 'ada', sum: 1 }));
    const batches: unknown[] = [];
    store.changes({ from: 1, events: ['Paid'] }).subscribe((batch) => batches.push(batch));
    expect(() => replica.apply(batches[0] as never)).toThrow('batch 1 is filtered');
  });
});

it('a replica that follows a store does not warn of the rows that an erasure has removed from its past', async () => {
  const store = createStore(definitions);
  store.transact((tx) => tx.emit('Paid', { user: tx.orders.insert({ id: 1, user: 'ada@example.org' }).user, sum: 1 }));
  await store.erase({ table: 'orders', key: 1 }, { fields: { user: 'erased' } });
  const { onError, warnings } = collectWarnings();
  const replica = openReplica({ ...definitions, onError });
  const following = replica.follow(store);
  await replica.store.waitFor(store.head);
  expect([replica.store.stateHash(), await warnings()]).toEqual([store.stateHash(), []]);
  replica.close();
  await following;
});
