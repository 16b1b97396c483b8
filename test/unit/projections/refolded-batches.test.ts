import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, projection, table, type StoreOptions } from '../../../src/entries/index.js';
import { count, groupBy } from '../../../src/entries/folds.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { rejectionOf } from '../../support/assertions/thrown-errors.js';

const orders = table(t.strict({ id: t.string, customer: t.string }), { primaryKey: 'id' });
const tables = { orders };
const counts = groupBy({ name: 'counts', of: { orders }, by: 'customer', measures: { orders: count() } });

/** Lists every change of the counts, and so depends on the whole log. */
const listed = projection({
  name: 'listed',
  sources: { counts: counts.tables.counts },
  tables: { list: table(t.strict({ no: t.Int, what: t.string }), { primaryKey: 'no' }) },
  on: {
    changes: {
      counts: (tx, { key, after }) =>
        void tx.list.insert({ no: tx.list.size + 1, what: `${key} ${after?.orders ?? 0}` }),
    },
  },
});

const open = (options: Partial<StoreOptions<typeof tables>> = {}) => createStore({ tables, ...options });
type Store = Pick<ReturnType<typeof open>, 'transactAsync'>;

async function order(store: Store, ...customers: readonly string[]) {
  for (const customer of customers)
    await store.transactAsync((tx) => void tx.orders.insert({ id: `${customer}${tx.random()}`, customer }));
}

const read = (follower: { now(): { list: { scan(): Iterable<{ readonly what: string }> } } }) =>
  [...follower.now().list.scan()].map(({ what }) => what);

describe('a projection of a projection', () => {
  it('follows it from the first batch on, also if it starts later', async () => {
    const store = open();
    await order(store, 'ada', 'ada');
    const first = await store.project(counts);
    await order(store, 'bob');
    const second = await first.project(listed);
    await order(store, 'ada');
    await second.waitFor(4);
    expect(read(second)).toEqual(['ada 1', 'ada 2', 'bob 1', 'ada 3']);
  });

  it('can be followed itself', async () => {
    const store = open();
    await order(store, 'ada', 'bob');
    const first = await store.project(counts);
    const second = await first.project(listed);
    const lengths = groupBy({
      name: 'lengths',
      of: { list: listed.tables.list },
      by: 'what',
      measures: { n: count() },
    });
    const third = await second.project(lengths);
    await order(store, 'eve');
    await third.waitFor(3);
    expect([...third.now().lengths.scan()].map(({ what }) => what)).toEqual(['ada 1', 'bob 1', 'eve 1']);
  });

  it('reads batches that only the log outside the process has', async () => {
    const log = new MemoryMedium().plan();
    await using store = await openStore({ tables, log, keep: { batches: 1 }, retain: 'all' });
    await order(store, 'ada', 'bob', 'ada');
    expect([store.retainedFrom, store.stats().log.batches]).toEqual([1, 1]);
    const first = await store.project(counts);
    expect(read(await first.project(listed))).toEqual(['ada 1', 'bob 1', 'ada 2']);
  });

  it('is refused if the first batches are gone', async () => {
    const store = open({ keep: { batches: 1 } });
    await order(store, 'ada', 'bob', 'ada');
    const first = await store.project(counts);
    expect(await rejectionOf(first.project(listed))).toMatchObject({ code: 'OffsetCompacted', requested: 1 });
  });

  it('lacks the batches that its source projection has parked', async () => {
    const errors: unknown[] = [];
    const store = open({ onError: (error) => errors.push(error) });
    const strict = projection({
      name: 'counts',
      sources: { orders },
      tables: { counts: table(t.strict({ customer: t.string, orders: t.number }), { primaryKey: 'customer' }) },
      on: {
        changes: {
          orders: (tx, { after }) => {
            if (after!.customer === 'bob') throw new Error('not bob');
            tx.counts.put({ customer: after!.customer, orders: 1 });
          },
        },
      },
    });
    await order(store, 'ada', 'bob', 'eve');
    const first = await store.project(strict, { retry: { times: 0 }, parkedMax: 10 });
    await first.waitFor(3);
    expect(first.parked.map(({ offset }) => offset)).toEqual([2]);
    const second = await first.project(listed);
    await second.waitFor(3);
    expect(read(second)).toEqual(['ada 1', 'eve 1']);
  });

  it('starts again when the store is restored, and closes with its source projection', async () => {
    const store = open();
    await order(store, 'ada');
    const bytes = await store.snapshot().toBytes();
    await order(store, 'ada', 'bob');
    const byCount = groupBy({
      name: 'n',
      of: { counts: counts.tables.counts },
      by: 'orders',
      measures: { of: count() },
    });
    const first = await store.project(counts);
    const second = await first.project(byCount);
    expect(second.now().n.size).toBe(2);
    await store.restore(bytes);
    await expect.poll(() => [second.head, second.now().n.size]).toEqual([1, 1]);
    first.close();
    expect((await rejectionOf(second.waitFor(9))).code).toBe('StoreClosed');
  });
});
