import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { count, groupBy } from '../../../src/entries/folds.js';
import { createStore, table, valueProjection } from '../../../src/entries/index.js';

const orders = table(t.strict({ id: t.string, customer: t.string, until: t.number }), {
  primaryKey: 'id',
  expires: 'until',
});
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const events = { Paid: t.strict({}), Viewed: t.strict({}) };
const counts = groupBy({ name: 'counts', of: { orders }, by: 'customer', measures: { orders: count() } });
const sizes = groupBy({ name: 'sizes', of: { counts: counts.tables.counts }, by: 'orders', measures: { n: count() } });
const paid = valueProjection({ name: 'paid', events, value: t.number, initial: 0, on: { Paid: (sum) => sum + 1 } });

const order = (id: string) => ({ id, customer: 'ada', until: 10 });

function setUp(mode: 'development' | 'production' = 'development') {
  const errors: unknown[] = [];
  const clock = { now: 0 };
  const store = createStore({
    tables: { orders, notes },
    events,
    projections: [counts, sizes, paid],
    mode,
    expiry: 'transactions',
    clock: () => clock.now,
    onError: (error) => errors.push(error),
  });
  return { store, clock, warnings: () => Promise.resolve(errors) };
}

describe('a body that reads a projection', () => {
  it('is warned once if it has written the input, and sees the old rows', async () => {
    const { store, warnings } = setUp();
    const seen = ['o1', 'o2'].map(
      (id) =>
        store.transact((tx) => {
          tx.orders.insert(order(id));
          return tx.counts.get('ada')?.orders;
        }).result,
    );
    expect(seen).toEqual([undefined, 1]);
    expect(await warnings()).toMatchObject([{ code: 'ProjectionStale', reason: 'FoldPending', projection: 'counts' }]);
  });

  it('is warned of events, and of input that comes through another projection', async () => {
    const { store, warnings } = setUp();
    store.transact((tx) => [tx.emit('Paid', {}), paid.read(tx)]);
    store.transact((tx) => [tx.sizes.size, tx.orders.insert(order('o1')), tx.sizes.size]);
    expect((await warnings()).map(String)).toEqual([
      expect.stringContaining('reads paid after it has emitted Paid'),
      expect.stringContaining('reads sizes after it has written to orders'),
    ]);
  });

  it('is warned in transactAsync', async () => {
    const { store, warnings } = setUp();
    await store.transactAsync((tx) => Promise.resolve([tx.notes.insert({ id: 'n1' }), tx.counts.size]));
    expect(await warnings()).toEqual([]);
    await store.transactAsync((tx) => Promise.resolve([tx.orders.insert(order('o1')), tx.counts.size]));
    await store.transactAsync((tx) => Promise.resolve([tx.emit('Paid', {}), paid.read(tx)]));
    expect(await warnings()).toMatchObject([{ table: 'counts' }, { table: 'paid' }]);
  });

  it("is not warned if it gets the projection's table from `tx` before it writes", async () => {
    const { store, warnings } = setUp();
    store.transact((tx) => {
      const before = tx.counts;
      tx.orders.insert(order('o1'));
      return before.size;
    });
    expect(await warnings()).toEqual([]);
  });

  it('is not warned of other writes, or of rows that have expired', async () => {
    const { store, clock, warnings } = setUp();
    store.transact((tx) => tx.orders.insert(order('o1')));
    clock.now = 20;
    const { changes } = store.transact((tx) => {
      tx.notes.insert({ id: 'n1' });
      tx.emit('Viewed', {});
      return [tx.counts.size, paid.read(tx)];
    });
    expect(changes[0]).toMatchObject({ table: 'orders', kind: 'delete' });
    expect(await warnings()).toEqual([]);
  });

  it('is not warned in production', async () => {
    const { store, warnings } = setUp('production');
    store.transact((tx) => [tx.orders.insert(order('o1')), tx.counts.size]);
    expect(await warnings()).toEqual([]);
  });
});
