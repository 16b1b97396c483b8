import * as t from 'io-ts';
import { map, merge } from 'rxjs';
import { it } from 'vitest';
import * as z from 'zod';

import { table } from '../../../src/entries/core.js';
import { createStore } from '../../../src/entries/index.js';
import { ofType, pipeline, put, remove, scanBy } from '../../../src/entries/folds.js';

const events = { Paid: t.strict({ user: t.string, sum: t.number }), Left: t.strict({ user: t.string }) };
const Day = z.object({
  user: z.string(),
  day: z.number(),
  state: z.enum(['new', 'old']),
  sums: z.array(z.number()).default([]),
});
const shared = { name: 'days', events, tables: { days: table(Day, { primaryKey: ['user', 'day'] }) } };

it('a pipeline needs no annotations for tuples, literals and defaults', () => {
  pipeline({
    ...shared,
    pipe: ({ events: all, saved }) =>
      merge(
        all.pipe(
          scanBy(
            saved.days,
            ({ data, at }) => [data.user, at],
            (_, { data, at }) => ({ user: data.user, day: at, state: 'new' }),
          ),
        ),
        all.pipe(
          ofType('Paid'),
          scanBy(
            saved.days,
            () => ['ada', 1],
            (row, { data }) => row && { ...row, state: 'old', sums: [...row.sums, data.sum] },
          ),
        ),
        all.pipe(map(({ data }) => put(saved.days, { user: data.user, day: 1, state: 'new' }))),
        all.pipe(
          ofType('Paid', 'Left'),
          map(({ data }) => remove(saved.days, [data.user, 1])),
        ),
      ),
  });
});

it('a pipeline refuses unknown events, and wrong keys and rows', () => {
  const wrongKey = () => 'ada';
  const key = () => ['ada', 1] as const;
  pipeline({
    ...shared,
    pipe({ events: all, saved }) {
      // @ts-expect-error: no such event
      all.pipe(ofType('Payed'));
      // @ts-expect-error: the key has two parts
      all.pipe(scanBy(saved.days, wrongKey, (row) => row));
      // @ts-expect-error: no such state
      all.pipe(scanBy(saved.days, key, (row) => row && { ...row, state: 'gone' }));
      return all.pipe(scanBy(saved.days, key, (row) => row));
    },
  });
});

it('scanBy accepts arrays and literals in rows of io-ts', () => {
  const Row = t.type({ id: t.string, state: t.keyof({ new: null, old: null }), times: t.array(t.number) });
  pipeline({
    ...shared,
    tables: { visits: table(Row, { primaryKey: 'id' }) },
    pipe: ({ events: all, saved }) =>
      all.pipe(
        scanBy(
          saved.visits,
          ({ data }) => data.user,
          (row, { type, data, at }) => {
            if (type === 'Left') return undefined;
            return row
              ? { ...row, state: 'old', times: [...row.times, at] }
              : { id: data.user, state: 'new', times: [] };
          },
        ),
      ),
  });
});

it('durable operators infer their types, and need the option', () => {
  pipeline({
    ...shared,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        ofType('Paid'),
        durable.distinctUntilChanged('sum', { per: ({ data }) => data.user, equals: (a, b) => a.at === b.at }),
        durable.withLatestFrom('left', all.pipe(ofType('Left')), {
          per: ({ data }) => data.sum,
          otherPer: ({ data }) => data.user,
        }),
        durable.scan('total', (total, [paid]) => total + paid.data.sum, 0, { per: ([, left]) => left.data.user }),
        durable.pairwise('pair', { per: (total) => total % 2 }),
        durable.step('days', (days: number | undefined, [a, b]) => ({ state: (days ?? a) + b, emit: [String(days)] })),
        map((user) => put(saved.days, { user, day: 1, state: 'new' })),
      ),
  });
  // @ts-expect-error the option durable is missing
  pipeline({ ...shared, pipe: ({ durable }) => durable });
});

it('migrate takes steps for the table of durable operators', () => {
  createStore({ tables: shared.tables, migrate: { billingState: { 2: (row: { state: unknown }) => row } } });
  // @ts-expect-error no table has this name
  createStore({ tables: shared.tables, migrate: { billing: { 2: (row: { state: unknown }) => row } } });
});
