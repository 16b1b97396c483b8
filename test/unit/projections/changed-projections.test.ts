import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { groupBy, sum } from '../../../src/entries/folds.js';
import { createStore, openStore, projection, readSnapshot, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { eraseAsAdvised } from '../../support/stores/erase-as-advised.js';

const orders = table(t.strict({ id: t.string, customer: t.string, cents: t.Int }), { primaryKey: 'id' });
const Total = t.strict({ customer: t.string, orders: t.Int });
const totalsTable = table(Total, { primaryKey: 'customer' });

/** Counts the orders of each customer. */
const totalsOf = (from: 'rows' | 'log' = 'log', version = 1) =>
  projection({
    name: 'totals',
    version,
    from,
    sources: { orders },
    tables: { totals: totalsTable },
    on: {
      changes: {
        orders(tx, { before, after }) {
          if (before !== undefined) return;
          const { customer } = after;
          tx.totals.put({ customer, orders: (tx.totals.get(customer)?.orders ?? 0) + 1 });
        },
      },
    },
  });

let dir: string;
beforeEach(() => void (dir = testFolder()));

const openWith = (totals = totalsOf()) =>
  openStore({ tables: { orders }, projections: [totals], projectionPast: 'recorded', log: fileLog({ dir }) });
const openWithout = () => openStore({ tables: { orders }, log: fileLog({ dir }) });
type Writer = Awaited<ReturnType<typeof openWithout>>;

const insertOrders = async (given: Pick<Writer, 'head'>, count: number) => {
  const store = given as Writer;
  for (let n = 0; n < count; n++) {
    const id = `o${store.head + 1}`;
    await store.transact((tx) => tx.orders.insert({ id, customer: 'ada', cents: 1 }));
  }
};

/** One insertOrders by a program with the projection, and ten by a program without it. */
async function mixedWriters(saves: boolean): Promise<void> {
  const first = await openWith();
  await insertOrders(first, 1);
  await first.close();
  const second = await openWithout();
  await insertOrders(second, 10);
  if (saves) await second.saveSnapshot();
  await second.close();
}

describe('a projection added to an existing log', () => {
  it.each([false, true])('includes batches written by a program without it (snapshot: %s)', async (saves) => {
    await mixedWriters(saves);
    for (let n = 0; n < 2; n++) {
      const store = await openWith();
      expect(store.now().totals.get('ada')).toEqual({ customer: 'ada', orders: 11 });
      // Batch 12 is the rebuild, which happens only once.
      expect(store.head).toBe(12);
      store.check();
      await store.close();
    }
  });

  it('continues from its last state if the log is compacted', async () => {
    const options = { tables: { orders }, log: fileLog({ dir, segmentBytes: 1 }), retain: { batches: 8 } };
    const first = await openStore({ ...options, projections: [totalsOf()] });
    for (let n = 0; n < 3; n++) {
      await insertOrders(first, 5);
      await first.saveSnapshot();
    }
    await first.close();
    const second = await openStore(options);
    await insertOrders(second, 4);
    await second.saveSnapshot();
    await second.close();
    await options.log.compact({ keep: 8 });
    const third = await openStore({ ...options, projections: [totalsOf()], projectionPast: 'recorded' });
    expect(third.retainedFrom).toBeGreaterThan(1);
    expect(third.now().totals.get('ada')?.orders).toBe(19);
    await third.close();
  });

  it('cannot be read at offsets written without it', async () => {
    await mixedWriters(false);
    const store = await openWith();
    expect([(await store.asOf(12)).totals.size, (await store.asOf(5)).orders.size]).toEqual([1, 5]);
    expect((await store.asOf(1)).totals.get('ada')?.orders).toBe(1);
    for (const offset of [2, 11])
      await expect(async () => (await store.asOf(offset)).totals.get('ada')).rejects.toThrow(
        expect.objectContaining({ code: 'ProjectionStale', projection: 'totals', table: 'totals', offset }),
      );
    await store.close();
  });

  it('cannot be read at offsets before it was added', async () => {
    const before = await openWithout();
    await insertOrders(before, 3);
    await before.close();
    for (let n = 0; n < 2; n++) {
      const store = await openWith();
      await expect(async () => (await store.asOf(2)).totals).rejects.toThrow(
        expect.objectContaining({ code: 'ProjectionStale', offset: 2 }),
      );
      expect((await store.asOf(4)).totals.get('ada')?.orders).toBe(3);
      await store.close();
    }
  });

  it('is rebuilt if its version changes, even with other keys and fields', async () => {
    const first = await openWith();
    await insertOrders(first, 3);
    await first.saveSnapshot();
    await insertOrders(first, 1);
    await first.close();
    const Count = t.strict({ who: t.string, sum: t.Int });
    const next = projection({
      name: 'totals',
      version: 2,
      sources: { orders },
      tables: { totals: table(Count, { primaryKey: 'who' }) },
      on: {
        changes: {
          orders(tx, { after }) {
            if (after !== undefined) tx.totals.put({ who: after.customer, sum: (tx.totals.get('ada')?.sum ?? 0) + 5 });
          },
        },
      },
    });
    for (let n = 0; n < 2; n++) {
      const store = await openStore({
        tables: { orders },
        projections: [next],
        projectionPast: 'recorded',
        log: fileLog({ dir }),
      });
      expect([...store.now().totals.scan()]).toEqual([{ who: 'ada', sum: 20 }]);
      await expect(async () => (await store.asOf(2)).totals).rejects.toThrow(
        expect.objectContaining({ code: 'ProjectionStale' }),
      );
      store.check();
      await store.close();
    }
    const back = await openWith();
    expect(back.now().totals.get('ada')?.orders).toBe(4);
    await back.close();
  });

  it('is rebuilt from the rows of a snapshot taken without it', async () => {
    const totals = totalsOf('rows');
    const options = { tables: { orders }, projections: [totals], projectionPast: 'recorded' } as const;
    const first = createStore(options);
    first.transact((tx) => tx.orders.insert({ id: 'o1', customer: 'ada', cents: 1 }));
    const snapshot = await readSnapshot(await first.snapshot().toBytes());
    const second = createStore({ tables: { orders }, retired: ['totals'], snapshot });
    second.transact((tx) => tx.orders.insert({ id: 'o2', customer: 'ada', cents: 1 }));
    const third = createStore({ ...options, snapshot: await readSnapshot(await second.snapshot().toBytes()) });
    expect(third.now().totals.get('ada')?.orders).toBe(2);
    expect(() => third.asOf(2).totals).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
  });
});

describe('a log whose tables are all unknown', () => {
  const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });

  it('is rejected with the names of its tables, and is unchanged', async () => {
    const first = await openWithout();
    await insertOrders(first, 2);
    await first.close();
    const open = (more = {}) => openStore({ tables: { notes }, log: fileLog({ dir }), ...more });
    const incompatible = { code: 'SchemaIncompatible', reasons: ['has the tables orders, and none of notes'] };
    await expect(open()).rejects.toMatchObject(incompatible);
    await expect(open({ readOnly: true })).rejects.toMatchObject(incompatible);
    const again = await openWithout();
    expect(again.now().orders.size).toBe(2);
    await again.close();
    const emptied = await open({ drop: ['orders'] });
    await emptied.close();
  });
});

it('a projection can be read after a migration of a log that has a snapshot and no batch', async () => {
  const prices = table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' });
  const projections = [groupBy({ name: 'sums', of: { prices }, by: 'id', measures: { cents: sum('cents') } })];
  const options = { tables: { prices }, projections, log: fileLog({ dir }) };
  const old = await openStore(options);
  await old.restore(await old.snapshot().toBytes());
  await old.close();

  await using store = await openStore({ ...options, migrate: { prices: { 2: (row) => row } } });
  expect(store.now().sums.size).toBe(0);
  await store.transact((tx) => tx.prices.insert({ id: 'ink', cents: 5 }));
  expect(store.now().sums.get('ink')?.cents).toBe(5);
});

it('a read-only store still refuses the states before a migration when it has read an erased log again', async () => {
  const projections = [groupBy({ name: 'sums', of: { orders }, by: 'id', measures: { cents: sum('cents') } })];
  const options = { tables: { orders }, projections, projectionPast: 'recorded', log: fileLog({ dir }) } as const;
  const old = await openStore(options);
  for (const id of ['o1', 'o2']) await old.transact((tx) => tx.orders.insert({ id, customer: id, cents: 1 }));
  await old.close();

  const migrate = { orders: { 2: (row: { cents: number }) => ({ ...row, cents: 100 * row.cents }) } };
  await using writer = await openStore({ ...options, migrate });
  await using reader = await openStore({ ...options, migrate, readOnly: true });
  const { offset } = await eraseAsAdvised(writer, { table: 'orders', key: 'o2' }, { fields: { customer: '' } });
  await reader.waitFor(offset);
  expect(reader.now().sums.get('o1')?.cents).toBe(100);
  await expect(async () => (await reader.asOf(1)).sums.get('o1')).rejects.toThrow(
    expect.objectContaining({ code: 'ProjectionStale' }),
  );
});
