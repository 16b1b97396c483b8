import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { queryOn, type Query } from 'memoir/query';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { runStepsNow } from '../../../src/platform/async/steps.js';
import { ScanIterator } from '../../../src/engine/views/scan-iterator.js';
import { ALWAYS } from '../../../src/query/checked-query.js';
import { compileCount } from '../../../src/query/engine/index-measures.js';
import { Run } from '../../../src/query/engine/run.js';
import { concurrently } from '../../support/async/concurrently.js';
import { issue, query, tracker } from '../../support/queries/tracker.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const count = { n: 'count' } as const;
const open = query('issues', { where: { status: 'open' }, measures: count });

/** Returns a function that tells how many rows scans have returned since this call. */
function watchRows(): () => number {
  const { mock } = vi.spyOn(ScanIterator.prototype, 'next');
  return () => mock.results.filter(({ value }) => !(value as IteratorResult<unknown>).done).length;
}

afterEach(() => void vi.restoreAllMocks());

describe('measures from indexes', () => {
  const store = tracker(400);
  const past = store.now();
  store.transact((tx) => [tx.issues.delete(0), tx.issues.update(7, { status: 'open' }), tx.issues.insert(issue(401))]);

  it.each<[string, Query<unknown, typeof past>, unknown, number]>([
    ['a table', query('issues', { measures: count }), { n: 400 }, 0],
    ['an equality', open, { n: 300 }, 0],
    ['a list', query('issues', { where: { points: { in: [0, 2, 2], ne: 2 } }, measures: count }), { n: 50 }, 0],
    [
      'a range',
      query('issues', { where: { status: 'closed', modified: { lt: new Date(8000) } }, measures: count }),
      { n: 2 },
      0,
    ],
    ['an element', query('issues', { where: { labels: { some: 'label 0' } }, measures: count }), { n: 8 }, 0],
    [
      'extremes',
      query('issues', { measures: { first: { min: 'assignee' }, last: { max: 'id' } } }),
      { first: 0, last: 399 },
      2,
    ],
    [
      'related rows',
      query('issues', { where: { id: 0 }, select: [], with: { comments: { measures: count } } }),
      [{ comments: { n: 2 } }],
      0,
    ],
  ])('read no other rows for %s, also after the index has changed', (_, totals, result, rows) => {
    const rowsRead = watchRows();
    expect(totals(past)).toEqual(result);
    expect(rowsRead()).toBe(rows);
  });

  it('are shown by explain', () => {
    const latest = query('issues', { where: { status: 'open' }, measures: { ...count, at: { max: 'modified' } } });
    expect(latest.explain(past)).toBe(
      'issues: from indexes\n  n: count in byStatus ["open"]\n  at: max in byStatus ["open"]',
    );
  });

  it('count only values of the same type as the bound, and skip rows that a sparse index lacks', () => {
    const Row = t.intersection([t.type({ id: t.Int }), t.partial({ x: t.union([t.number, t.string, t.null]) })]);
    const tables = { rows: table(t.exact(Row), { primaryKey: 'id', indexes: { byX: { on: ['x'], sparse: true } } }) };
    const mixed = createStore({ tables });
    mixed.transact((tx) => [{}, { x: null }, { x: 1 }, { x: 'a' }].map((row, id) => tx.rows.insert({ id, ...row })));
    const rowsRead = watchRows();
    const totals = (options: object) => queryOn(tables).parse({ from: 'rows', ...options })(mixed.now());
    expect([{ gt: 0 }, { lt: 'b' }].map((x) => totals({ where: { x }, measures: count }))).toEqual([
      { n: 1 },
      { n: 1 },
    ]);
    expect(totals({ measures: { n: { count: 'x' }, least: { min: 'x' } } })).toEqual({ n: 2, least: 1 });
    expect(rowsRead()).toBe(1);
  });

  it('are read by a live function, which runs again only for their range', () => {
    const own = tracker(8);
    const read = vi.fn<(db: typeof past) => number>((db) => open(db).n);
    own.live(read).subscribe();
    own.transact((tx) => tx.issues.insert(issue(11)));
    own.transact((tx) => tx.issues.insert(issue(12)));
    expect([...new Set(read.mock.results.map(({ value }) => value as number))]).toEqual([6, 7]);
  });

  it('make a transaction that has counted run again after a write in the range', async () => {
    const own = tracker(8);
    const seen: number[] = [];
    await own.transactAsync(async (tx) => {
      seen.push(open(tx).n);
      await Promise.resolve();
      if (seen.length === 1) concurrently(() => own.transact((other) => other.issues.insert(issue(12))));
      tx.users.update(1, { team: 'counted' });
    });
    expect(seen).toEqual([6, 7]);
  });

  it('give a live query its first result, and the next maximum when the current one is deleted', () => {
    const own = tracker(100);
    const rowsRead = watchRows();
    const seen: unknown[] = [];
    own.live(query('comments', { measures: { ...count, last: { max: 'issue' } } })).subscribe((one) => seen.push(one));
    for (const id of [199, 198]) own.transact((tx) => tx.comments.delete(id));
    expect(seen).toEqual([
      { n: 200, last: 99 },
      { n: 199, last: 99 },
      { n: 198, last: 98 },
    ]);
    expect(rowsRead()).toBe(3);
  });

  it('count the rows with a given key without reading them, unless there is no index', () => {
    const countOf = (field: string, value: string) =>
      runStepsNow(compileCount({ table: 'issues', where: ALWAYS, key: [field] })(new Run(past), [value]));
    const rowsRead = watchRows();
    expect([countOf('status', 'closed'), rowsRead()]).toEqual([100, 0]);
    expect(countOf('title', 'title 1')).toBe(200);
  });
});
