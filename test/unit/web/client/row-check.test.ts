import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { topN } from '../../../../src/entries/folds.js';
import { table } from '../../../../src/entries/index.js';
import { rowCheck } from '../../../../src/web/protocol/row-check.js';

it('refuses a row of topN whose nested row has the former name of a field', () => {
  const cards = table(t.strict({ id: t.string, points: t.number, price: t.union([t.number, t.undefined]) }), {
    primaryKey: 'id',
    indexes: { byPoints: ['points'] },
    fields: { price: { aliases: ['cost'] } },
  });
  const { tables } = topN({ name: 'top', of: { cards }, index: 'byPoints', n: 3 });
  const fits = (fields: object) =>
    rowCheck('top', tables.top)({ rank: 1, row: { id: 'a', points: 5, ...fields } }, () => false);
  expect([fits({}), fits({ price: 9 }), fits({ cost: 9 })]).toEqual([true, true, false]);
});
