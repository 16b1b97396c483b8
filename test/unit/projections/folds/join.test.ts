import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { join } from '../../../../src/entries/folds.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const orders = table(t.strict({ id: t.string, customer: t.string, cents: t.Int }), {
  primaryKey: 'id',
  indexes: { byCustomer: ['customer'], byCustomerAndCents: ['customer', 'cents'] },
});
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const valid = {
  name: 'j',
  left: { orders },
  right: { customers },
  on: ['byCustomer', 'primaryKey'],
  row: t.strict({ id: t.string }),
  primaryKey: 'id',
  select: () => ({ id: 'x' }),
};

describe('join', () => {
  it.each<[string, string, object]>([
    ['a table joined with itself', 'right', { right: { orders } }],
    ['an unknown index', 'on', { on: ['nope', 'primaryKey'] }],
    ['indexes whose keys differ in length', 'on', { on: ['byCustomerAndCents', 'primaryKey'] }],
  ])('rejects %s', (_, path, invalid) => {
    const options = { ...valid, ...invalid } as unknown as Parameters<typeof join>[0];
    expect(errorOf(() => join(options))).toMatchObject({ code: 'DefinitionInvalid', path });
  });
});

it.each([
  ['depends on the clock', (due: number) => due < Date.now(), 'ImpureFold'],
  ['discards the time', (due: number) => due < Math.min(0, Date.now()), undefined],
])('a select that %s', (_, isLate, code) => {
  const bills = table(t.strict({ id: t.string, due: t.number }), { primaryKey: 'id' });
  const users = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const late = join({
    name: 'late',
    left: { bills },
    right: { users },
    on: ['primaryKey', 'primaryKey'],
    row: t.strict({ id: t.string, isLate: t.boolean }),
    primaryKey: 'id',
    select: ({ id, due }) => ({ id, isLate: isLate(due) }),
  });
  const store = createStore({ tables: { bills, users }, projections: [late] });
  store.transact((tx) => tx.users.insert({ id: 'ada' }));
  const insert = () => store.transact((tx) => tx.bills.insert({ id: 'ada', due: tx.at + 1000 }));
  if (code !== undefined) expect(errorOf(insert).code).toBe(code);
  else expect(insert().changes).toHaveLength(3);
});
