import { lastValueFrom, toArray } from 'rxjs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { createStore, projection, readAt, table, timeline } from '../../../../src/entries/index.js';

const Sale = z.object({ id: z.int(), cents: z.int() });
const events = { Sold: Sale };

/** Sums the sales by id. @param onFold gets each amount, and returns what is added */
function totalsWith(onFold = (cents: number) => cents) {
  return projection({
    name: 'totals',
    events,
    tables: { totals: table(Sale, { primaryKey: 'id' }) },
    on: {
      Sold: (tx, { data: { id, cents } }) =>
        void tx.totals.put({ id, cents: (tx.totals.get(id)?.cents ?? 0) + onFold(cents) }),
    },
  });
}

const totals = totalsWith();
const amounts = groupBy({ name: 'amounts', of: totals.tables, by: 'cents', measures: { ids: count() } });

/** Batch n sells for n cents. */
function shop(sales: number, options = {}) {
  const store = createStore({ events, keep: 'all', ...options });
  for (let cents = 1; cents <= sales; cents++) store.transact((tx) => tx.emit('Sold', { id: 1, cents }));
  return store;
}

describe('further projections', () => {
  it('are typed, can read each other, and write nothing', async () => {
    const store = shop(4);
    const found = await readAt(store, 3, (db) => db.amounts.get(db.totals.get(1)!.cents)?.ids, {
      projections: [amounts, totals],
    });
    expectTypeOf(found).toEqualTypeOf<number | undefined>();
    expect([found, store.head, 'totals' in store.now()]).toEqual([1, 4, false]);
  });

  it('go on with new batches in a timeline, also after the first ones are deleted', async () => {
    const store = shop(2);
    const seen: unknown[] = [];
    const done = timeline(store, (db) => db.totals.get(1), { projections: [totals] }).forEach(
      ({ value }) => void seen.push(value?.cents),
    );
    await expect.poll(() => seen, { interval: 1 }).toEqual([1, 3]);
    store.compact(2);
    store.transact((tx) => tx.emit('Sold', { id: 1, cents: 7 }));
    store.close();
    await done;
    expect(seen).toEqual([1, 3, 10]);
  });

  it("replace the store's projection of the same name, also for its readers", async () => {
    const store = createStore({ events, projections: [totals, amounts] });
    store.transact((tx) => tx.emit('Sold', { id: 1, cents: 4 }));
    const projections = [totalsWith((cents) => 2 * cents)];
    expect(await readAt(store, 1, (db) => [...db.amounts.scan()], { projections })).toEqual([{ cents: 8, ids: 1 }]);
    expect(await readAt(store, 1, (db) => [...db.amounts.scan()])).toEqual([{ cents: 4, ids: 1 }]);
  });

  it.each([
    ['no longer have', { renamed: totals.tables.totals }],
    ['another definition', { totals: table(Sale, { primaryKey: 'cents' }) }],
  ])('refuse the readers of a table that they drop or change, with "%s"', async (message, tables) => {
    const of = { amounts: amounts.tables.amounts };
    const sizes = groupBy({ name: 'sizes', of, by: 'ids', measures: { amounts: count() } });
    const store = createStore({ events, projections: [totals, amounts, sizes] });
    store.transact((tx) => tx.emit('Sold', { id: 1, cents: 4 }));
    const projections = [projection({ name: 'totals', events, tables, on: { Sold: () => undefined } })];
    for (const reader of ['amounts', 'sizes'] as const) {
      await expect(readAt(store, 1, (db) => db[reader].size, { projections })).rejects.toThrow(message);
      const points = timeline(store, (db) => db[reader].size, { projections, to: 1 });
      await expect(lastValueFrom(points)).rejects.toThrow(message);
    }
  });

  it("start from recorded rows with from: 'rows', if the first batches are gone", async () => {
    const store = shop(6, { projections: [totals] });
    store.compact(4);
    const points = timeline(store, (db) => db.amounts.first()?.cents, { from: 3, to: 6, projections: [amounts] });
    expect((await lastValueFrom(points.pipe(toArray()))).map(({ value }) => value)).toEqual([6, 10, 15, 21]);
    await expect(readAt(store, 5, (db) => db.totals.size, { projections: [totals] })).rejects.toMatchObject({
      reason: 'NotRecomputable',
    });
  });

  it('fold each batch once for ascending or concurrent reads, and none unless they are read', async () => {
    const store = shop(600);
    let folds = 0;
    const projections = [totalsWith((cents) => (folds++, cents))];
    const totalAt = (offset: number) => readAt(store, offset, (db) => db.totals.get(1)?.cents, { projections });
    await readAt(store, 600, (db) => db.offset, { projections });
    expect(folds).toBe(0);
    for (const offset of [100, 200]) await totalAt(offset);
    expect(await Promise.all([400, 600, 600].map(totalAt))).toEqual([80_200, 180_300, 180_300]);
    expect(folds).toBe(600);
    // An earlier state begins at a checkpoint.
    expect([await totalAt(300), folds]).toEqual([45_150, 600 + 300 - 256]);
    expect(store.stats().memory?.otherBytes?.['pastStates']).toBeGreaterThan(0);
  });

  it('fail only from the batch that a fold refuses', async () => {
    const store = shop(5);
    const projections = [totalsWith((cents) => (cents === 4 ? 0.5 : cents))];
    await expect(readAt(store, 5, (db) => db.totals.size, { projections })).rejects.toMatchObject({
      code: 'ProjectionFailed',
      offset: 4,
    });
    expect(await readAt(store, 3, (db) => db.totals.get(1)?.cents, { projections })).toBe(6);
  });

  it('forget their cached states after a restore', async () => {
    const store = shop(0);
    const empty = await store.snapshot().toBytes();
    const totalAfter = (cents: number) =>
      readAt(store, store.transact((tx) => tx.emit('Sold', { id: 1, cents })).offset, (db) => db.totals.get(1)?.cents, {
        projections: [totals],
      });
    expect(await totalAfter(5)).toBe(5);
    await store.restore(empty);
    expect(await totalAfter(7)).toBe(7);
  });

  it.each([
    ['must be an array', totals],
    ['the store has only the tables', [amounts]],
    ['another projection is also named', [totals, totals]],
  ])('are refused with "%s"', async (message, projections) => {
    await expect(readAt(shop(1), 1, () => 0, { projections: projections as never })).rejects.toThrow(message);
  });
});
