import * as t from 'io-ts';
import { createStore, table, type View } from 'memoir';
import { changesOf, queryOn, type Query } from 'memoir/query';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { LiveResult } from '../../../../src/query/incremental/live-result.js';
import { Operator } from '../../../../src/query/incremental/operator.js';
import { expectNoErrors, resultsOf } from '../../../support/assertions/live-results.js';
import { board, query, rowsRead, type tables, teams, tracker, type Tx } from '../../../support/queries/live-tracker.js';

type Live = Query<unknown, View<typeof tables>>;

afterEach(expectNoErrors);

/** The rows that a write reads because of a live query, whose result it must change. */
function costOf(live: Live, write: (tx: Tx, last: number) => unknown, size: number, options = {}): number {
  const [store, idle] = [tracker(size, options), tracker(size, options)];
  const results = resultsOf(store.live(live));
  const read = rowsRead(() => store.transact((tx) => write(tx, size - 1)));
  expect(results.slice(1)).toEqual([live(store.now())]);
  return read - rowsRead(() => idle.transact((tx) => write(tx, size - 1)));
}

const ofTeam = query('issues', { where: { $has: { assignee: { team: 'team 1' } } }, measures: { count: 'count' } });
const silent = query('issues', { where: { $hasNo: { comments: true } } });
const counted = query('issues', { with: { comments: { measures: { count: 'count' } } } });

describe('the rows that a batch makes a live query read', () => {
  it.each<[string, Live, (tx: Tx, last: number) => unknown, number]>([
    ['a row enters a window', board, (tx) => tx.issues.update(0, { rank: 1e6 }), 3],
    ['a row leaves a window', board, (tx, last) => tx.issues.update(last, { open: false }), 3],
    ['a joined row changes', board, (tx, last) => tx.users.update(Math.floor(last / 10), { name: 'x' }), 0],
    ['a related row is added', board, (tx, last) => tx.comments.insert({ id: 1e6, issue: last, text: '' }), 0],
    ['a whole window leaves', board, (tx, last) => tx.issues.deleteRange({ gt: [last - 10] }), 16],
    ['a row changes its group', teams, (tx) => tx.issues.update(0, { assignee: 1 }), 2],
    ['the maximum leaves', teams, (tx, last) => tx.issues.delete(last), 1],
    ['a joined row changes its group', teams, (tx) => tx.users.update(0, { team: 'team 1' }), 23],
    ['a joined row starts to match', ofTeam, (tx) => tx.users.update(0, { team: 'team 1' }), 23],
    ['the last related row leaves', silent, (tx) => tx.comments.delete(5), 3],
    ['a related count changes', counted, (tx) => tx.comments.delete(5), 0],
  ])('do not depend on the size of the tables when %s', (_, live, write, most) => {
    const cost = costOf(live, write, 50);
    expect(cost).toBeLessThanOrEqual(most);
    expect(costOf(live, write, 500)).toBe(cost);
  });

  it('include four rows beyond the limit at first, and `limit` more once those are used up', () => {
    const store = tracker(200);
    const first = query('issues', { limit: 20 });
    let results: unknown[] = [];
    expect(rowsRead(() => (results = resultsOf(store.live(first))))).toBe(24);
    const costs = Array.from({ length: 30 }, (_, id) => rowsRead(() => store.transact((tx) => tx.issues.delete(id))));
    expect(costs.flatMap((cost, id) => (cost > costs[0]! ? id : []))).toEqual([4, 25]);
    expect(results.at(-1)).toEqual(first(store.now()));
  });

  it('do not increase if the store keeps only one batch', () => {
    const options = { keep: { batches: 1 } };
    expect(costOf(teams, (tx) => tx.issues.update(0, { assignee: 1 }), 500, options)).toBe(2);
  });

  it('are none if a joined row changes in a field that the query does not read', () => {
    const store = tracker(100);
    store.live(teams).subscribe();
    expect(rowsRead(() => store.transact((tx) => tx.users.update(0, { name: 'x' })))).toBe(0);
  });

  it('stay proportional to the writes while each write removes the current extreme value', () => {
    const store = tracker(600);
    const results = resultsOf(
      store.live(query('issues', { measures: { top: { max: 'points' }, low: { min: 'rank' } } })),
    );
    const read = rowsRead(() => {
      for (let id = 0; id < 600; id++) store.transact((tx) => tx.issues.update(id, { rank: 1000 + id }));
    });
    expect(results).toEqual(Array.from({ length: 601 }, (_, i) => ({ top: 1, low: i < 600 ? i : 1000 })));
    expect(read).toBeLessThan(4 * 600);
  });

  it('are those of one group when its maximum is no longer known', () => {
    const store = tracker(1000);
    store.transact((tx) => tx.issues.deleteRange({ lt: [40] }));
    store.transact((tx) => {
      for (let id = 0; id < 40; id++) tx.issues.insert({ id, assignee: 0, open: true, points: 1, rank: id });
    });
    const tops = query('issues', { groupBy: ['assignee'], measures: { top: { max: 'rank' } }, limit: 1 });
    const results = resultsOf(store.live(tops));
    const lower = (tx: Tx) => Array.from({ length: 20 }, (_, i) => tx.issues.update(20 + i, { rank: -i }));
    expect(rowsRead(() => store.transact(lower))).toBe(41);
    expect(results.at(-1)).toEqual([{ assignee: 0, top: 19 }]);
  });
});

describe('a batch that changes one row of a long result', () => {
  const ranked = query('issues', { orderBy: { rank: 'asc' } });
  const ranks = query('issues', { groupBy: ['rank'], measures: { points: { sum: 'points' } } });
  const writes: [string, (tx: Tx) => unknown][] = [
    ['changed', (tx) => tx.issues.update(70, { points: 2 })],
    ['moved', (tx) => tx.issues.update(70, { rank: 400.5 })],
    ['inserted', (tx) => tx.issues.insert({ id: 1e6, assignee: 0, open: true, points: 1, rank: 70.5 })],
    ['deleted', (tx) => tx.issues.delete(70)],
  ];

  it.each(writes)('copies no list for changesOf if the row is %s', (_, write) => {
    const store = tracker(500);
    const emitted = [resultsOf(store.live(changesOf(ranked))), resultsOf(store.live(changesOf(ranks)))];
    const copies = vi.spyOn(Operator.prototype, 'shown');
    onTestFinished(() => copies.mockRestore());
    store.transact(write);
    expect(emitted.map(({ length }) => length)).toEqual([2, 2]);
    expect(copies).toHaveBeenCalledTimes(0);
  });

  it.each([{}, { limit: 300 }])('builds no list if the query does not select the field, with %o', (options) => {
    const store = tracker(500);
    const joined = query('issues', { select: ['rank'], with: { assignee: { select: ['team'] } }, ...options });
    const results = resultsOf(store.live(joined));
    const lists = [vi.spyOn(Operator.prototype, 'shown'), vi.spyOn(LiveResult.prototype, 'resultOf')];
    onTestFinished(() => lists.forEach((spy) => spy.mockRestore()));
    store.transact((tx) => tx.issues.update(70, { points: 2 }));
    expect(lists.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
    store.transact((tx) => tx.issues.update(70, { rank: -1 }));
    expect(results.slice(1)).toEqual([joined(store.now())]);
  });

  it('still asks a custom `equal` if the query does not select the field', () => {
    const store = tracker(500);
    const results = resultsOf(store.live(query('issues', { select: ['rank'] }), { equal: () => false }));
    store.transact((tx) => tx.issues.update(70, { points: 2 }));
    expect(results).toEqual([results[0], results[0]]);
  });

  it('is not repeated for a subscriber that joins while the batch is delivered', () => {
    const store = tracker(500);
    let late: unknown[] = [];
    store.live(ranks).subscribe((groups) => groups.length < 500 && (late = resultsOf(store.live(changesOf(ranked)))));
    const early = resultsOf(store.live(changesOf(ranked)));
    store.transact((tx) => tx.issues.delete(70));
    store.transact((tx) => tx.issues.insert({ id: 70, assignee: 0, open: true, points: 1, rank: 70 }));
    expect(late).toMatchObject([{ added: { length: 499 } }, early[2]!]);
  });
});

describe('a write among many live queries', () => {
  const count = { count: 'count' } as const;
  const assign = (tx: Tx) => tx.issues.update(70, { points: 2 });
  const comment = (tx: Tx) => tx.comments.insert({ id: 1e6, issue: 70, text: 'new' });

  it.each<[string, (n: number) => Live, (tx: Tx) => unknown]>([
    ['a value', (n) => query('issues', { where: { open: true, assignee: n } }), assign],
    [
      'a list',
      (n) => query('issues', { where: { open: { in: [true, false] }, id: { in: [n * 10, -n, 1e6] } } }),
      assign,
    ],
    ['a range', (n) => query('issues', { where: { rank: { gte: n * 10, lt: n * 10 + 10 } } }), assign],
    ['alternatives', (n) => query('issues', { where: { $or: [{ assignee: n }, { rank: -n }] } }), assign],
    [
      'a value of a related row',
      (n) => query('issues', { where: { $has: { assignee: { name: `user ${n}` } } } }),
      assign,
    ],
    [
      'the rows that they include',
      (n) => query('issues', { where: { assignee: n }, with: { comments: true } }),
      comment,
    ],
    [
      'the rows whose partners they test',
      (n) => query('issues', { where: { assignee: n, $has: { comments: { text: 'new' } } }, measures: count }),
      comment,
    ],
    [
      'a prefix in any case',
      (n) => query('comments', { where: { text: { startsWith: `N${n}:`, ignoreCase: true } } }),
      (tx) => tx.comments.update(0, { text: 'n7: yes' }),
    ],
  ])('visits only the one that it affects if they differ in %s', (_, queryFor, write) => {
    const store = tracker(200);
    const results = Array.from({ length: 20 }, (__, n) => resultsOf(store.live(queryFor(n))));
    const before = store.stats().liveQueries.runs;
    store.transact(write);
    expect(store.stats().liveQueries.runs - before).toBe(1);
    expect(results.flatMap(({ length }, n) => (length > 1 ? n : []))).toEqual([7]);
  });

  it('visits only the queries for the elements of an array', () => {
    const blog = { posts: table(t.strict({ id: t.number, tags: t.array(t.string) }), { primaryKey: 'id' }) };
    const store = createStore({ tables: blog });
    for (const tag of 'abcdef') store.live(queryOn(blog)('posts', { where: { tags: { some: tag } } })).subscribe();
    store.transact((tx) => tx.posts.insert({ id: 1, tags: ['b', 'e', 'x'] }));
    expect(store.stats().liveQueries.runs).toBe(6 + 2);
  });

  it('updates equal queries once, and none after their last subscriber has left', () => {
    const store = tracker(100);
    const sum = () => query('issues', { measures: { points: { sum: 'points' } } });
    const seen: unknown[] = [];
    const subscribe = () => store.live(sum()).subscribe(({ points }) => seen.push(points));
    const [first, second] = [subscribe(), subscribe()];
    store.transact(assign);
    expect(store.stats().liveQueries).toEqual({ open: 2, runs: 2 });
    first.unsubscribe();
    store.transact((tx) => tx.issues.delete(70));
    second.unsubscribe();
    store.transact((tx) => tx.issues.delete(71));
    expect(seen).toEqual([100, 100, 101, 101, 99]);
    expect(store.stats().liveQueries).toEqual({ open: 0, runs: 3 });
  });

  it('no longer visits a query for the related rows of a row that has left', () => {
    const store = tracker(100);
    store.live(board).subscribe();
    store.transact((tx) => tx.issues.update(99, { open: false }));
    store.transact((tx) => tx.comments.update(99, { text: '' }));
    expect(store.stats().liveQueries.runs).toBe(2);
  });
});
