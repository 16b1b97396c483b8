import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { count, groupBy, sum } from '../../../../src/entries/folds.js';
import { createStore, readAt, table } from '../../../../src/entries/index.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const people = table(t.strict({ id: t.string, city: t.string }), { primaryKey: 'id' });
const cities = groupBy({ name: 'cities', of: { people }, by: 'city', measures: { n: count() } });
const totals = groupBy({
  name: 'totals',
  of: { cities: cities.tables.cities },
  by: 'city',
  measures: { people: sum('n') },
});

it('a background projection that lags behind an erasure refuses the states that its source has lost', async () => {
  using store = createStore({ tables: { people }, projections: [cities] });
  const follower = await store.project(totals, { batches: 1, hold: true, keep: 'all' });
  const put = (id: string, city: string) => store.transact((tx) => tx.people.put({ id, city })).offset;
  // The projection folds one of these in each turn of the event loop.
  for (let i = 0; i < 200; i++) put(`p${i}`, 'Leeds');
  const before = put('bob', 'York');
  const lost = [put('ada', 'York'), put('eve', 'York')];
  const { offset } = await eraseAsAdvised(store, { table: 'people', key: 'ada' });
  expect(follower.head).toBeLessThan(before);
  await follower.waitFor(offset);

  const inYork = (at: number) => readAt(follower, at, (db) => db.totals.get('York')?.people);
  expect([await inYork(before), await inYork(offset)]).toEqual([1, 2]);
  for (const at of lost) await expect(inYork(at)).rejects.toMatchObject({ code: 'ProjectionStale' });
  await expect(follower.history('totals', 'York')).rejects.toThrow('an erasure has removed versions');
});
