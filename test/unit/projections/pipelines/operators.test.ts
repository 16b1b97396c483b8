import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { pipeline, scanBy } from '../../../../src/entries/folds.js';
import { createStore, table } from '../../../../src/entries/index.js';

it('scanBy lets a step change its row in place', async () => {
  const events = { Paid: t.type({ user: t.string, sum: t.number }) };
  const Total = t.type({ user: t.string, sum: t.number, parts: t.array(t.number) });
  using store = createStore({ events });
  for (const [user, sum] of [
    ['a', 1],
    ['b', 2],
    ['a', 9],
  ] as const)
    store.transact((tx) => tx.emit('Paid', { user, sum }));
  const add = (given: unknown, { user, sum }: t.TypeOf<typeof events.Paid>) => {
    const row = (given ?? { user, sum: 0, parts: [] }) as t.TypeOf<typeof Total>;
    row.sum += sum;
    row.parts.push(sum);
    return row;
  };
  using report = await store.project(
    pipeline({
      name: 'totals',
      events,
      tables: { totals: table(Total, { primaryKey: 'user', indexes: { bySum: ['sum'] } }) },
      pipe: ({ events: all, saved }) =>
        all.pipe(
          scanBy(
            saved.totals,
            ({ data }) => data.user,
            (row, { data }) => add(row, data),
          ),
        ),
    }),
    { keep: 'all' },
  );
  expect(report.now().totals.last('bySum')).toEqual({ user: 'a', sum: 10, parts: [1, 9] });
  expect((await report.asOf(1)).totals.get('a')).toEqual({ user: 'a', sum: 1, parts: [1] });
});
