import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { join } from '../../../../src/entries/folds.js';
import { table } from '../../../../src/entries/index.js';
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
