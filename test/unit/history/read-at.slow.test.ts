import { inspect } from 'node:util';
import { describe, expect, it, vi } from 'vitest';

import { readAt } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { PastTable } from '../../../src/history/loader/past-table.js';
import { TableLoader } from '../../../src/history/loader/table-loader.js';
import { platform } from '../../../src/platform/platform.js';
import { HOUR, KINDS, openShop, START, tables, type Db } from '../../support/stores/shop-history.js';
import { eraseKeeping } from '../../support/stores/erase-as-advised.js';

const query = queryOn(tables);

function pages(db: Db) {
  const first = db.orders.page('byTag', { limit: 7 });
  return [first.rows, first.next && db.orders.page('byTag', { limit: 7, after: first.next }).rows];
}

const QUERIES: readonly ((db: Db) => unknown)[] = [
  (db) => [db.offset, db.orders.get(5), db.orders.has(99), db.orders.has(6)],
  (db) => [db.orders.size, db.customers.size],
  (db) => [...db.orders.scan('byCustomer', { prefix: ['c3'], reverse: true })],
  (db) => [...db.orders.scan({ filter: ({ cents }) => cents % 3 === 0, limit: 4 })],
  (db) => [db.orders.count('byTag', { gte: ['b'] }), db.orders.last('byHalf'), pages(db)],
  (db) => [...db.orders.scan({ limit: 9 })].map(({ customer }) => db.customers.get(customer)?.email),
  (db) => [db.customers.find('byEmail', '300@example.com'), db.customers.longestPrefix(['c1x'])],
  (db) => db.orders.explain('byTag').tableRows,
  query('orders', { groupBy: ['customer'], measures: { cents: { sum: 'cents' } } }),
];

describe.each(KINDS)('readAt on a store in a %s', (kind) => {
  it('gives what the whole state gives, in any order of offsets, and while the store is written', async () => {
    const { store, model, fill, errors } = await openShop(kind, 700);
    for (const [i, offset] of [650, 0, 1, 380, 381, 379, 120, 690, 500, 300, 640].entries()) {
      const reads = QUERIES.map((one) => readAt(store, offset, one));
      await fill(i % 3 === 0 ? 12 : 0);
      expect(await Promise.all(reads)).toEqual(QUERIES.map((one) => one(model.asOf(offset))));
    }
    expect([store.holders().filter(({ label }) => label === 'readAt()'), errors]).toEqual([[], []]);
  });

  it('gives the right result if a query catches the exception that interrupts it', async () => {
    const { store, model } = await openShop(kind, 300);
    const careful = (db: Db) =>
      [1, 2, 3, 4].map((id) => {
        try {
          return db.orders.getOrThrow(id).cents + db.orders.size;
        } catch {
          return 'none';
        }
      });
    expect(await readAt(store, 140, careful)).toEqual(careful(model.asOf(140)));
  });

  it('has no erased values, neither from its cache nor in a read that is under way', async () => {
    const { store } = await openShop(kind, 300);
    const emails = (db: Db) => [...db.customers.scan()].map(({ email }) => email);
    expect(await readAt(store, 100, emails)).toContain('80@example.com');
    const erased = eraseKeeping(store, { table: 'customers', key: 'c1' });
    await store.waitFor(301);
    const during = readAt(store, 100, emails);
    await erased;
    expect([...(await during), ...(await readAt(store, 100, emails))]).not.toContain('80@example.com');
  });
});

describe('readAt', () => {
  it('takes a Date or a position, and refuses what asOf refuses', async () => {
    const { store } = await openShop('folder', 200);
    const offsetOf = (at: Parameters<typeof readAt>[1]) => readAt(store, at, (db) => db.offset);
    expect(await offsetOf(new Date(START + 20.5 * HOUR))).toBe(20);
    expect(await offsetOf({ lineage: store.lineage, offset: 7 })).toBe(7);
    await expect(offsetOf(201)).rejects.toMatchObject({ code: 'OffsetInFuture' });
    await expect(offsetOf(new Date(NaN))).rejects.toMatchObject({ code: 'OffsetInvalid' });
    await expect(offsetOf({ lineage: 'other', offset: 7 })).rejects.toMatchObject({ code: 'LineageChanged' });
    store.compact(100);
    await expect(offsetOf(20)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  });

  it('refuses results that would read the view later, and passes on what the query throws', async () => {
    const { store } = await openShop('folder', 200);
    const lazyQueries: ((db: Db) => unknown)[] = [
      (db: Db) => db.orders.scan(),
      (db: Db) => ({ db }),
      (db: Db) => Promise.resolve(db.orders.size),
    ];
    for (const lazy of lazyQueries)
      await expect(readAt(store, 20, lazy)).rejects.toMatchObject({
        code: 'LazyResult',
      });
    await expect(readAt(store, 20, (db) => db.orders.getOrThrow(99))).rejects.toMatchObject({ code: 'RowNotFound' });
    await expect(readAt(store, 20, 'orders' as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(store.holders()).toEqual([]);
  });

  it('loads no table for a row, and only the table and the index that a range needs', async () => {
    const { store } = await openShop('folder', 400);
    const sort = vi.spyOn(PastTable.prototype, 'sort');
    const move = vi.spyOn(TableLoader.prototype, 'load');
    expect(await readAt(store, 100, (db) => db.customers.get('c1')?.email)).toBe('80@example.com');
    expect(move).not.toHaveBeenCalled();
    await readAt(store, 100, (db) => db.orders.first('byTag'));
    const loaded = sort.mock.contexts as PastTable[];
    expect(loaded.map(({ name, indexes }) => [name, indexes.map((index) => index.name)])).toEqual([
      ['orders', ['byTag']],
    ]);
    expect(store.stats().history.made).toBe(0);
  });

  it('loads a state once for reads that ask for it at the same time', async () => {
    const { store } = await openShop('shared log', 1200);
    const sort = vi.spyOn(PastTable.prototype, 'commit');
    const sizes = await Promise.all([1, 2, 3, 4].map(() => readAt(store, 600, (db) => db.orders.size)));
    expect([new Set(sizes).size, new Set(sort.mock.contexts).size]).toEqual([1, 1]);
  });

  it('is aborted by its signal, even while it waits for another read', async () => {
    const { store, model } = await openShop('shared log', 1200);
    const controller = new AbortController();
    const size = (db: Db) => db.orders.size;
    const reads = [600, 601].map((at) => readAt(store, at, size, { signal: controller.signal }));
    controller.abort();
    await Promise.all(reads.map((read) => expect(read).rejects.toMatchObject({ code: 'WaitAborted' })));
    expect(store.holders().map(({ label }) => label)).not.toContain('readAt()');
    expect(await readAt(store, 600, size)).toBe(size(model.asOf(600)));
  });

  it('refuses an index before it was added, and reads the table without it', async () => {
    const { store, model, fill } = await openShop('memory', 300);
    await store.addIndex('orders', 'byCents', ['cents']);
    await fill(400);
    const cheapest = (db: Db) => db.orders.first('byCents' as never);
    const expected = [...model.asOf(310).orders.scan()].sort((a, b) => a.cents - b.cents)[0];
    expect(await readAt(store, 310, cheapest)).toEqual(expected);
    await expect(readAt(store, 290, cheapest)).rejects.toMatchObject({ code: 'IndexNotYet' });
    expect(await readAt(store, 290, (db) => db.orders.last())).toEqual(model.asOf(290).orders.last());
  });

  it('shows the past rows of a scan in console.log', async () => {
    const { store } = await openShop('folder', 200);
    expect(await readAt(store, 180, (db) => inspect(db.customers.scan(), { depth: 4 }))).toContain("'140@example.com'");
  });

  it('works on a wrapper of a store', async () => {
    const { store, model } = await openShop('folder', 200);
    const wrapper = { asOf: store.asOf.bind(store) } as typeof store;
    expect(await readAt(wrapper, 50, (db) => db.orders.size)).toBe(model.asOf(50).orders.size);
  });
});

it('a step stays readable when the views of earlier steps are garbage-collected', async () => {
  const watch = vi.spyOn(platform.reclaimer, 'watch').mockReturnValue();
  const { store, model } = await openShop('folder', 100);
  const expected = [50, 51, 52].map((offset) => model.asOf(offset).orders.get(5));
  watch.mockClear();
  for await (const { view } of store.steps({ from: 50, to: 52 })) {
    for (const [, finalize] of watch.mock.calls.slice(0, -1)) finalize();
    expect(view.orders.get(5)).toEqual(expected.shift());
  }
});
