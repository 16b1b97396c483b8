import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { topN } from '../../../../src/entries/folds.js';
import { table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Order = t.intersection([
  t.strict({ id: t.string, customer: t.string, cents: t.Int }),
  t.partial({ note: t.string }),
]);
const orders = table(Order, {
  primaryKey: 'id',
  indexes: {
    byCents: ['cents'],
    byNote: { on: ['note'], sparse: true },
    partial: { on: ['cents'], where: () => true },
  },
});
const valid = { name: 't', of: { orders }, index: 'byCents', n: 3 };

describe('topN', () => {
  it.each<[string, string, object]>([
    ['an unknown index', 'index', { index: 'nope' }],
    ['a partial index', 'index', { index: 'partial' }],
    ['a sparse index', 'index', { index: 'byNote' }],
    ['n = 0', 'n', { n: 0 }],
    ['groups that the index does not start with', 'by', { by: ['customer'] }],
  ])('rejects %s', (_, path, invalid) => {
    const options = { ...valid, ...invalid } as unknown as Parameters<typeof topN>[0];
    expect(errorOf(() => topN(options))).toMatchObject({ code: 'DefinitionInvalid', path });
  });
});
