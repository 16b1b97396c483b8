import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, projection, table, valueProjection, type MemoirError } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const orders = table(t.strict({ id: t.number, price: t.number }), { primaryKey: 'id' });
const Sum = table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id' });

/** A sum whose factor and key can be changed behind the store's back. */
function setUp(from: 'rows' | 'log') {
  const outside = { factor: 1, key: 0, isOn: true };
  const sums = projection({
    name: 'sums',
    from,
    sources: { orders },
    tables: { sums: Sum },
    on: {
      changes: {
        orders(tx, { before, after }) {
          const { factor, key: id, isOn } = outside;
          const n = (tx.sums.get(id)?.n ?? 0) + factor * ((after?.price ?? 0) - (before?.price ?? 0));
          if (isOn) tx.sums.put({ id, n });
        },
      },
    },
  });
  return { outside, sums };
}

const differs = { code: 'ProjectionDiffers', reason: 'ProjectionDiffers', projection: 'sums', table: 'sums', key: [0] };

describe.each(['rows', 'log'] as const)('check() of a projection from %s', (from) => {
  it.each([
    ['another value', {}, { factor: 100 }],
    ['a row too many', {}, { key: 1 }],
    ['a missing row', { isOn: false }, { isOn: true }],
  ])('finds %s', (_, before, after) => {
    const { outside, sums } = setUp(from);
    Object.assign(outside, before);
    const store = createStore({ tables: { orders }, projections: [sums] });
    store.transact((tx) => tx.orders.insert({ id: 1, price: 5 }));
    store.check();
    Object.assign(outside, after);
    expect(errorOf(() => store.check())).toMatchObject(differs);
  });

  it('checks a lagging background projection at its own offset', async () => {
    const { outside, sums } = setUp(from);
    using store = createStore({ tables: { orders } });
    store.transact((tx) => tx.orders.insert({ id: 1, price: 5 }));
    const follower = await store.project(sums);
    await follower.waitFor(1);
    store.transact((tx) => tx.orders.insert({ id: 2, price: 5 }));
    follower.check();
    outside.factor = 2;
    expect(errorOf(() => follower.check())).toMatchObject(differs);
  });
});

describe('check() without the first batches', () => {
  it('recomputes the projection from the current rows, and tolerates rounding errors', () => {
    const { outside, sums } = setUp('rows');
    const store = createStore({ tables: { orders }, projections: [sums], keep: { batches: 1 } });
    for (const [i, price] of [0.1, 0.2, 0.3].entries()) store.transact((tx) => tx.orders.insert({ id: -i, price }));
    store.check();
    outside.factor = 1.001;
    expect(errorOf(() => store.check())).toMatchObject(differs);
  });
});

describe('what check() cannot verify', () => {
  function storeWith(options: { readonly keep?: { readonly batches: number } } = {}) {
    const { outside, sums } = setUp('log');
    const told: MemoirError[] = [];
    const onError = (error: unknown) => void told.push(error as MemoirError);
    const store = createStore({ tables: { orders, others: Sum }, projections: [sums], onError, ...options });
    store.transact((tx) => tx.orders.insert({ id: 1, price: 5 }));
    store.transact((tx) => tx.others.insert({ id: 1, n: 1 }));
    return { outside, sums, store, told };
  }

  it('is empty if the log is complete, also after an erasure', async () => {
    const { store, told } = storeWith();
    expect(store.check({ report: true })).toEqual({});
    await store.erase({ table: 'orders', key: 1 });
    store.check();
    expect([store.check({ report: true }), told]).toEqual([{}, []]);
  });

  it('is a projection that differs after an erasure, until it is rebuilt', async () => {
    const { outside, sums, store, told } = storeWith();
    await store.erase({ table: 'others', key: 1 });
    outside.factor = 2;
    store.check();
    expect(told).toMatchObject([{ reason: 'CheckSkipped', projection: 'sums', isWarning: true }]);
    expect(told[0]!.message).toContain('whose table sums differs');
    expect(store.check({ report: true }).skipped).toMatchObject([{ reason: 'Erased', name: 'sums' }]);
    await store.rebuild(sums);
    expect(store.check({ report: true })).toEqual({});
  });

  it('is a projection whose fold throws after an erasure', async () => {
    const { outside, store } = storeWith();
    await store.erase({ table: 'others', key: 1 });
    outside.key = 'wrong' as never;
    expect(store.check({ report: true }).skipped).toMatchObject([{ reason: 'Erased', name: 'sums' }]);
  });

  it('is a projection whose first batches are gone, with a warning only if there is no report', () => {
    const { store, told } = storeWith({ keep: { batches: 1 } });
    expect(store.check({ report: true }).skipped).toMatchObject([
      { reason: 'NotInMemory' },
      { reason: 'NotRetained', name: 'sums', from: 1, to: 1 },
    ]);
    expect(told).toEqual([]);
    store.check();
    expect(told).toMatchObject([{ reason: 'CheckSkipped', projection: 'sums' }]);
  });

  it('is a background projection with a parked batch', async () => {
    const { outside, sums } = setUp('log');
    using store = createStore({ tables: { orders }, onError: () => undefined });
    const follower = await store.project(sums, { retry: { times: 0 }, parkedMax: 1 });
    outside.key = 'wrong' as never;
    store.transact((tx) => tx.orders.insert({ id: 1, price: 5 }));
    await follower.waitFor(1);
    expect(follower.check({ report: true }).skipped).toContainEqual(expect.objectContaining({ reason: 'Stale' }));
  });
});

it('skips nothing in a store without batches', () => {
  const events = { Paid: t.strict({}) };
  const paid = valueProjection({
    name: 'paid',
    version: 1,
    events,
    value: t.number,
    initial: 0,
    on: { Paid: (n) => n + 1 },
  });
  expect(createStore({ tables: {}, events, projections: [paid] }).check({ report: true })).toEqual({});
});
