import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { count, groupBy } from '../../../src/entries/folds.js';
import { createStore, readStale, table, valueProjection, type Transaction } from '../../../src/entries/index.js';
import { olderRules } from '../../support/stores/older-rules.js';

const customers = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const orders = table(z.object({ id: z.int(), customer: z.string(), until: z.int() }), {
  primaryKey: 'id',
  expires: 'until',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' } },
});
const tables = { customers, orders };
const events = { Paid: z.object({}), Viewed: z.object({}) };
const counts = groupBy({ name: 'counts', of: { orders }, by: 'customer', measures: { orders: count() } });
const sizes = groupBy({ name: 'sizes', of: { counts: counts.tables.counts }, by: 'orders', measures: { n: count() } });
const paid = valueProjection({ name: 'paid', events, value: z.int(), initial: 0, on: { Paid: (sum) => sum + 1 } });
const definitions = { tables, events, projections: [counts, sizes, paid], expiry: 'transactions' } as const;

type Tx = Transaction<typeof tables & typeof counts.tables & typeof sizes.tables & typeof paid.tables, typeof events>;

const order = (id: number) => ({ id, customer: 'ada', until: 10 });
const refusal = (projection: string): Error =>
  expect.objectContaining({ code: 'ReadAfterWrite', reason: 'ReadAfterWrite', projection });

describe.each(['transact', 'transactAsync'] as const)('the body of %s', (method) => {
  function setUp(options: object = {}) {
    const store = createStore({ ...definitions, clock: () => 0, ...options });
    store.transact((tx) => [tx.customers.insert({ id: 'ada' }), tx.orders.insert(order(1))]);
    return async (body: (tx: Tx) => unknown) => (await store[method as 'transactAsync'](body as never)).result;
  }

  it('cannot read a table that it holds after it has written the input', async () => {
    await setUp()((tx) => {
      const held = tx.counts;
      const reads = [
        () => held.size,
        () => held.get('ada'),
        () => held.has('ada'),
        () => held.find('primaryKey' as never, ...(['ada'] as never)),
        () => held.scan(),
        () => held.first(),
        () => held.last(),
        () => held.count(),
        () => held.page({ limit: 1 }),
        () => held.longestPrefix(['adam']),
      ];
      for (const read of reads) read();
      tx.orders.insert(order(2));
      for (const read of reads) expect(read).toThrow(refusal('counts'));
    });
  });

  it('cannot read after a cascade, or a write further up a chain', async () => {
    const run = setUp();
    await expect(run((tx) => [tx.customers.delete('ada'), tx.counts.size])).rejects.toThrow(refusal('counts'));
    await expect(run((tx) => [tx.orders.delete(1), tx.sizes.size])).rejects.toThrow(refusal('sizes'));
    expect(await run((tx) => [paid.read(tx), tx.orders.size])).toEqual([0, 1]);
  });

  it('can read after other writes, an update that changes nothing, and a refused write', async () => {
    await setUp()((tx) => {
      tx.customers.insert({ id: 'bob' });
      tx.customers.delete('bob');
      tx.orders.update(1, { customer: 'ada' });
      tx.emit('Viewed', {});
      expect(() => tx.orders.insert({ ...order(2), customer: 'bob' })).toThrow('bob');
      expect([tx.counts.size, paid.read(tx)]).toEqual([1, 0]);
    });
  });

  it('can write while it iterates over an earlier scan', async () => {
    expect(await setUp()((tx) => Array.from(tx.counts.scan(), () => tx.orders.insert(order(2))))).toHaveLength(1);
  });

  it('gets the earlier rows only within readStale', async () => {
    await setUp()((tx) => {
      tx.orders.insert(order(2));
      expect(readStale(tx, () => [readStale(tx, () => tx.orders.size), tx.counts.get('ada')?.orders])).toEqual([2, 1]);
      expect(() => readStale(tx, () => tx.counts.getOrThrow('bob'))).toThrow('has no row');
      expect(() => tx.counts.size).toThrow(refusal('counts'));
    });
  });

  it('gets the earlier rows in an entry of 0.12 without the rule', async () => {
    const run = setUp(olderRules({ requireFreshProjections: false }));
    expect(await run((tx) => [tx.orders.insert(order(2)).id, tx.counts.get('ada')?.orders])).toEqual([2, 1]);
  });
});

it('does not count the deletion of expired rows as a write of the body', () => {
  let now = 0;
  const store = createStore({ ...definitions, clock: () => now });
  store.transact((tx) => [tx.customers.insert({ id: 'ada' }), tx.orders.insert(order(1))]);
  now = 20;
  const { changes } = store.transact((tx) => [tx.emit('Viewed', {}), tx.counts.size]);
  expect(changes[0]).toMatchObject({ table: 'orders', kind: 'delete' });
});
