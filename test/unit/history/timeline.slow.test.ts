import { firstValueFrom, toArray, type Observable } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

import { count, groupBy } from '../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  readAt,
  timeline,
  type ViewOf,
  type TimelineOptions,
  type TimelinePoint,
} from '../../../src/entries/index.js';
import { PastTable } from '../../../src/history/loader/past-table.js';
import { addIntervals, nextBoundary, parseInterval } from '../../../src/history/timeline/intervals.js';
import { BlockLog } from '../../../src/storage/blocks/block-log.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import { eventually } from '../../support/async/eventually.js';
import { fakeMinutes } from '../../support/async/fake-time.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { LedgerFolder } from '../../support/stores/ledger.js';
import { HOUR, KINDS, openShop, START, tables, write, type Db } from '../../support/stores/shop-history.js';
import { eraseAsAdvised } from '../../support/stores/erase-as-advised.js';

const all = <A>(points: Observable<A>) => firstValueFrom(points.pipe(toArray()));
const totals = groupBy({ name: 'totals', of: { orders: tables.orders }, by: 'customer', measures: { n: count() } });
const email = (db: Db): unknown => db.customers.get('c2')?.email;
/** Reads a second table only in some states. */
const mixed = (db: Db): unknown => {
  const order = db.orders.last('byCustomer', { prefix: ['c3'] });
  return order !== undefined && order.cents % 2 === 0 ? db.customers.get('c3') : order?.id;
};

function changesOf(model: { asOf(offset: number): Db }, query: (db: Db) => unknown, from: number, to: number) {
  const points: TimelinePoint<unknown>[] = [];
  for (let offset = from; offset <= to; offset++) {
    const value = query(model.asOf(offset));
    if (offset === from || JSON.stringify(value) !== JSON.stringify(points.at(-1)!.value))
      points.push({ offset, at: START + offset * HOUR, value });
  }
  return points;
}

function collect<A>(points: Observable<A>) {
  const seen = { points: [] as A[], end: undefined as unknown };
  const subscription = points.subscribe({
    next: (point) => seen.points.push(point),
    error: (error: unknown) => (seen.end = error),
    complete: () => (seen.end = 'complete'),
  });
  return Object.assign(seen, { subscription });
}

describe.each(KINDS)('timeline on a store in a %s', (kind) => {
  it('has a point for each change of the result', async () => {
    const { store, model } = await openShop(kind, 500);
    for (const query of [email, mixed]) {
      expect(await all(timeline(store, query, { to: 500 }))).toEqual(changesOf(model, query, 1, 500));
      expect(await all(timeline(store, query, { from: 333, to: 470 }))).toEqual(changesOf(model, query, 333, 470));
    }
  });

  it("has the result and the store's offset at each interval, even if other tables changed last", async () => {
    const { store, model } = await openShop(kind, 500);
    const from = new Date(START - 30.5 * HOUR);
    for (const query of [email, mixed, () => 0]) {
      const options = { from, to: new Date(START + 540 * HOUR), every: '13h' } as const;
      const expected = Array.from({ length: 44 }, (_, i) => {
        const at = from.getTime() + i * 13 * HOUR;
        const view = model.asOf(new Date(at));
        return { offset: view.offset, at, value: query(view) };
      });
      expect(await all(timeline(store, query, options))).toEqual(expected);
    }
  });

  it('goes on live without a gap, and completes when the store closes', async () => {
    const { store, model, fill } = await openShop(kind, 300);
    const seen = collect(timeline(store, mixed));
    await fill(100);
    await eventually(() => expect(seen.points).toEqual(changesOf(model, mixed, 1, 400)));
    await store.close();
    await eventually(() => expect(seen.end).toBe('complete'));
  });

  it('ends at an erasure', async () => {
    const { store } = await openShop(kind, 100);
    const seen = collect(timeline(store, email));
    await eventually(() => expect(seen.points.at(-1)?.offset).toBe(90));
    await eraseAsAdvised(store, { table: 'customers', key: 'c2' });
    await eventually(() => expect(seen.end).toMatchObject({ code: 'LineageChanged', reason: 'HistoryErased' }));
    expect([seen.points.at(-1)?.offset, store.holders()]).toEqual([90, []]);
  });
});

describe('timeline', () => {
  const size = (db: Db) => db.orders.size;

  it('ends at a restore', async () => {
    const store = createStore({ tables });
    const empty = await store.snapshot().toBytes();
    void write(store as never);
    const seen = collect(timeline(store, size));
    await store.restore(empty, { lineage: 'another' });
    await eventually(() => expect(seen.end).toMatchObject({ code: 'LineageChanged' }));
  });

  it('holds the batches of a burst that is longer than the window, and nothing once it is unsubscribed', async () => {
    const store = createStore({ tables, keep: { batches: 2 } });
    const seen = collect(timeline(store, (db) => db.customers.size));
    for (let n = 0; n < 100; n++) void write(store as never);
    await eventually(() => expect(seen.points.map(({ offset }) => offset)).toEqual([0, 10, 20, 30, 40, 50, 60, 70]));
    seen.subscription.unsubscribe();
    await eventually(() => expect(store.holders()).toEqual([]));
  });

  it('emits a live point when its time has passed, with or without batches', async () => {
    const pass = fakeMinutes();
    vi.setSystemTime(START + 1000);
    const store = createStore({ tables });
    const seen = collect(timeline(store, size, { every: '1m' }));
    await pass(1.5);
    void write(store as never);
    await pass(2);
    seen.subscription.unsubscribe();
    expect(seen.points.map(({ at, value }) => [(at - START) / 60_000, value])).toEqual([
      [1, 0],
      [2, 1],
      [3, 1],
    ]);
  });

  it('fails if `from` is omitted and the first batches have been compacted', async () => {
    const { store } = await openShop('folder', 100);
    store.compact(50);
    expect((await all(timeline(store, size, { from: 50, to: 100 })))[0]?.offset).toBe(50);
    await expect(all(timeline(store, size, { to: 100 }))).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await expect(all(timeline(store, size, { from: 10, to: 100 }))).rejects.toMatchObject({ code: 'OffsetCompacted' });
  });

  it('completes when its fork closes, and runs to `to` although the clock of a fork stands still', async () => {
    const { store } = await openShop('memory', 48);
    const fork = await store.fork({ at: 24 });
    const range = { from: new Date(START), to: new Date(START + 96 * HOUR), every: '1d' } as const;
    expect((await all(timeline(fork, size, range))).map(({ offset }) => offset)).toEqual([0, 24, 24, 24, 24]);
    const seen = collect(timeline(fork, size, { from: 24 }));
    await eventually(() => expect(seen.points).toHaveLength(1));
    fork.close();
    await eventually(() => expect(seen.end).toBe('complete'));
  });

  it.each(['folder', 'shared log'])('notices in a %s where a projection was out of date', async (kind) => {
    const folder = new LedgerFolder();
    const medium = new BlockMedium();
    const open = (projections: (typeof totals)[]) => {
      const log = kind === 'folder' ? folder.plan() : sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' });
      return openStore({ tables, projections, projectionPast: 'recorded', log, keep: { batches: 1 }, retain: 'all' });
    };
    for (const projections of [[totals], [], [totals]]) {
      await using release = await open(projections);
      for (let n = 0; n < 3; n++) await write(release as never);
      await release.saveSnapshot();
    }
    await using store = await open([totals]);
    const isStale = (db: ViewOf<typeof store>) => {
      try {
        return db.totals.has('nobody');
      } catch {
        return true;
      }
    };
    const points = await all(timeline(store, isStale, { to: store.head }));
    expect(points.map(({ offset, value }) => `${offset} ${value}`)).toEqual(['1 false', '4 true', '7 false']);
    expect(await readAt(store, 2, isStale)).toBe(false);
    const search = store.firstWhere((db) => db.totals.has('nobody'));
    await expect(search).rejects.toMatchObject({ code: 'ProjectionStale' });
  });

  it('makes no request for each point, although the store has a projection', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' });
    await using store = await openStore({ tables, projections: [totals], log, keep: { batches: 1 }, retain: 'all' });
    for (let n = 0; n < 100; n++) await write(store as never);
    const read = vi.spyOn(BlockLog.prototype, 'read');
    expect((await all(timeline(store, (db) => db.orders.size, { to: 100 }))).length).toBeGreaterThan(50);
    expect(read.mock.calls.length).toBeLessThan(15);
  });

  it('refuses bounds in the wrong order, and intervals that it does not know', async () => {
    const { store } = await openShop('memory', 20);
    await expect(all(timeline(store, size, { from: 9, to: 3 }))).rejects.toMatchObject({ code: 'OptionInvalid' });
    for (const every of [0, 1.5, '1 day', '1M', 'd', '5', '1constructor'])
      expect(errorOf(() => timeline(store, size, { every } as TimelineOptions)).path).toBe('every');
  });

  it('rebuilds a past table once if its scans would skip many rows that were inserted later', async () => {
    const store = createStore({ tables, keep: 'all', history: { batches: 0, checkpointEvery: Infinity } });
    for (let n = 0; n < 100; n++) {
      store.transact((tx) => {
        for (let id = 10 * n; id < 10 * n + 10; id++) tx.orders.insert({ id, customer: 'c', cents: 0, tags: [] });
      });
    }
    const rebuild = vi.spyOn(PastTable.prototype, 'rebuild');
    const points = await all(timeline(store, (db) => db.orders.last()?.id, { from: 55, to: 100 }));
    expect(points.map(({ value }) => value)).toEqual(Array.from({ length: 46 }, (_, i) => 549 + 10 * i));
    expect(rebuild).toHaveBeenCalledOnce();
  });
});

it.each([
  ['1d', '2025-03-04T00:00:01Z', '2025-03-05', '2025-03-07'],
  ['1d', '2025-03-04', '2025-03-04', '2025-03-06'],
  ['1w', '2025-03-04', '2025-03-10', '2025-03-24'],
  ['1mo', '2025-03-01', '2025-03-01', '2025-05-01'],
  ['3mo', '2025-02-10', '2025-04-01', '2025-10-01'],
  ['1y', '1969-02-10', '1970-01-01', '1972-01-01'],
])('intervals of %s from %s begin on %s, and the third on %s', (every, time, first, third) => {
  const interval = parseInterval(every);
  const start = nextBoundary(Date.parse(time), interval);
  expect([start, addIntervals(start, interval, 2)]).toEqual([Date.parse(first), Date.parse(third)]);
});

it('months from the 31st fall on the last day of shorter ones', () => {
  const days = [1, 2, 3].map((n) => new Date(addIntervals(Date.parse('2024-01-31T10:00Z'), { months: 1 }, n)).toJSON());
  expect(days).toEqual(['2024-02-29T10:00:00.000Z', '2024-03-31T10:00:00.000Z', '2024-04-30T10:00:00.000Z']);
});
