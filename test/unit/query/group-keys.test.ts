import * as t from 'io-ts';
import { createStore, date, table } from 'memoir';
import { queryOn } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { issue, query, tracker } from '../../support/queries/tracker.js';

const tables = {
  times: table(t.strict({ id: t.Int, at: t.union([date, t.number, t.string, t.null]) }), { primaryKey: 'id' }),
};
const periods = queryOn(tables)('times', { groupBy: { d: { day: 'at' }, w: { week: 'at' }, m: { month: 'at' } } });

function periodsOf(at: Date | number | string | null) {
  const store = createStore({ tables });
  store.transact((tx) => tx.times.insert({ id: 1, at }));
  return Object.values(periods(store.now())[0]!);
}

describe('groups by period', () => {
  it.each<[Date | number | string, string]>([
    [new Date('2027-01-03T23:59:59.999Z'), '2027-01-03 2026-12-28 2027-01-01'],
    [Date.UTC(2027, 0, 4), '2027-01-04 2027-01-04 2027-01-01'],
    [-0.5, '1969-12-31 1969-12-29 1969-12-01'],
    [-0, '1970-01-01 1969-12-29 1970-01-01'],
    ['2024-02-29', '2024-02-29 2024-02-26 2024-02-01'],
    ['2026-03-01T00:00', '2026-03-01 2026-02-23 2026-03-01'],
    ['2026-03-01 23:59:60.123456', '2026-03-01 2026-02-23 2026-03-01'],
    ['2026-03-01T05:29:59+05:30', '2026-02-28 2026-02-23 2026-02-01'],
    ['2026-03-01 23:00:00-01', '2026-03-02 2026-03-02 2026-03-01'],
    ['2026-03-01t22:30:00 -0130', '2026-03-02 2026-03-02 2026-03-01'],
    ['0001-01-02T10:00:00.000Z', '0001-01-02 0001-01-01 0001-01-01'],
  ])('begin the day, week and month of %s in UTC', (at, starts) => {
    expect(periodsOf(at)).toEqual(starts.split(' ').map((start) => new Date(start)));
  });

  it.each([null, NaN, Infinity, 1e16, '', '1', 'March 1, 2026', '2026-02-29', '2026-13-01', '2026-03-01T25:00'])(
    'have the key null for %s',
    (at) => {
      expect(periodsOf(at)).toEqual([null, null, null]);
    },
  );
});

describe('groups by element', () => {
  const labels = query('issues', { groupBy: { label: { each: 'labels' } }, measures: { n: 'count' } });

  it('count a row once for each distinct element', () => {
    const store = tracker(0);
    const lists = [['a', 'b', 'a'], ['b'], []];
    store.transact((tx) => lists.forEach((list, id) => tx.issues.insert({ ...issue(id), labels: list })));
    expect(labels(store.now())).toEqual([
      { label: 'a', n: 1 },
      { label: 'b', n: 2 },
    ]);
    expect(labels.explain(store.now())).toContain('group by label (each)');
  });

  it('find the next maximum when many values have left', () => {
    const store = tracker(0);
    store.transact((tx) => {
      for (let id = 0; id < 40; id++) tx.issues.insert({ ...issue(id), labels: ['a', 'b'] });
    });
    const groupBy = { label: { each: 'labels' }, day: { day: 'modified' } } as const;
    let seen: unknown;
    store.live(query('issues', { groupBy, measures: { last: { max: 'id' } } })).subscribe((rows) => (seen = rows));
    store.transact((tx) => tx.issues.deleteRange({ gt: [5] }));
    expect(seen).toEqual(['a', 'b'].map((label) => ({ label, day: new Date(0), last: 5 })));
  });
});

it.each([
  [{ a: { year: 'modified' } }, 'use day, week, month, each'],
  [{ a: { day: 'modified', week: 'modified' } }, 'use day, week, month, each'],
  [{ a: { day: 'cents' } }, 'issues.groupBy.a.day: needs a field with Dates'],
  [{ a: { each: 'title' } }, 'needs a field with arrays'],
  [{ a: { each: 'steps' } }, 'needs single values'],
  [{ a: { each: 'labels' }, b: { each: 'labels' } }, 'only one key with each'],
])('refuses to group by %j', (groupBy, message) => {
  expect(() => query.parse({ from: 'issues', groupBy })).toThrow(message);
});

it('limits the measures of groups by each element', () => {
  const measures = Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`n${i}`, 'count']));
  expect(() => query.parse({ from: 'issues', groupBy: { a: { each: 'labels' } }, measures })).toThrow('at most 16');
});
