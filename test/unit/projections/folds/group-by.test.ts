import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { average, count, groupBy, min, sum } from '../../../../src/entries/folds.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Order = t.intersection([
  t.strict({ id: t.string, customer: t.string, cents: t.Int }),
  t.partial({ note: t.string, weight: t.number }),
]);
const orders = table(Order, { primaryKey: 'id' });
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const valid = { name: 'g', of: { orders }, by: 'customer', measures: { n: count() } };

describe('groupBy', () => {
  it.each<[string, string, object]>([
    ['no table', 'of', { of: {} }],
    ['two tables', 'of', { of: { orders, customers } }],
    ['an optional field to group by', 'by', { by: 'note' }],
    ['the sum of an optional field', 'measures.n', { measures: { n: sum('weight') } }],
    ['the average of an unknown field', 'measures.n', { measures: { n: average('nope') } }],
    ['a measure that is a number', 'measures.n', { measures: { n: 5 } }],
    ['a measure named like the field to group by', 'measures.customer', { measures: { customer: min('id') } }],
  ])('rejects %s', (_, path, invalid) => {
    const options = { ...valid, ...invalid } as unknown as Parameters<typeof groupBy>[0];
    expect(errorOf(() => groupBy(options))).toMatchObject({ code: 'DefinitionInvalid', path });
  });

  it('allows fields with the names of its internal tables', () => {
    const rows = table(t.strict({ id: t.string, of: t.string, groups: t.number, 'groups.groups': t.number }), {
      primaryKey: 'id',
    });
    const measures = { least: min('groups'), other: min('groups.groups'), n: count() };
    const minima = groupBy({ name: 'minima', of: { rows }, by: 'of', measures });
    const store = createStore({ tables: { rows }, projections: [minima] });
    for (const [id, n] of [
      ['a', 3],
      ['b', 1],
      ['c', 2],
    ] as const)
      store.transact((tx) => void tx.rows.insert({ id, of: 'all', groups: n, 'groups.groups': -n }));
    store.transact((tx) => tx.rows.delete('b'));
    expect(store.now().minima.get('all')).toEqual({ of: 'all', least: 2, other: -3, n: 2 });
  });
});
