import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it } from 'vitest';

import { average, count, groupBy, max, min, sum, window } from '../../../../src/entries/folds.js';
import { createStore, table } from '../../../../src/entries/index.js';

const Vote = t.strict({ id: t.number, film: t.string, stars: t.union([t.number, t.null]) });
const votes = table(Vote, { primaryKey: 'id' });
const measures = {
  n: count(),
  ids: sum('id'),
  sum: sum('stars'),
  mean: average('stars'),
  low: min('stars'),
  high: max('stars'),
};
const NONE = { sum: null, mean: null, low: null, high: null };

function open() {
  const films = groupBy({ name: 'films', of: { votes }, by: 'film', measures });
  const hours = window({ name: 'hours', of: { Vote }, every: 3_600_000, measures });
  return createStore({ tables: { votes }, events: { Vote }, projections: [films, hours], clock: () => 0 });
}

describe('measures', () => {
  it.each([
    [[null, null], NONE],
    [[4, null], { sum: 4, mean: 4, low: 4, high: 4 }],
    [[null, -4, null, -2], { sum: -6, mean: -3, low: -4, high: -2 }],
    [[0, null], { sum: 0, mean: 0, low: 0, high: 0 }],
  ])('skip the nulls in %j', (values, expected) => {
    const store = open();
    for (const [id, stars] of values.entries())
      store.transact((tx) => tx.emit('Vote', tx.votes.insert({ id, film: 'a', stars })));
    for (const row of [store.now().films.get('a'), store.now().hours.get(0)])
      expect(row).toMatchObject({ n: values.length, ...expected });
  });

  it('follow values that become null, and nulls that are removed', () => {
    const store = open();
    const put = (id: number, stars: number | null) => store.transact((tx) => tx.votes.put({ id, film: 'a', stars }));
    put(1, 4);
    put(2, null);
    put(1, null);
    expect(store.now().films.get('a')).toMatchObject(NONE);
    put(1, 3);
    store.transact((tx) => tx.votes.delete(2));
    expect(store.now().films.get('a')).toMatchObject({ n: 1, sum: 3, mean: 3, low: 3, high: 3 });
    store.check();
  });

  it('have null in their type only if their field has', () => {
    const row = open().now().films.get('a');
    expect(row).toBeUndefined();
    type Row = NonNullable<typeof row>;
    expectTypeOf<Row['n' | 'ids']>().toEqualTypeOf<number>();
    expectTypeOf<Row['sum']>().toEqualTypeOf<number | null>();
    expectTypeOf<Row['mean']>().toEqualTypeOf<number | null>();
    expectTypeOf<Row['low']>().toEqualTypeOf<number | null>();
  });
});
