import * as t from 'io-ts';
import { createStore, readAt, table } from 'memoir';
import { groupBy, sum } from 'memoir/folds';
import { param, queryOn, type Where } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { concurrently } from '../../support/async/concurrently.js';
import { issue, query, tables, tracker } from '../../support/queries/tracker.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const ids = (rows: readonly { id: number }[]) => rows.map(({ id }) => id);
const failure = (fields: object) => expect.objectContaining(fields);

describe('a query', () => {
  const newest = query('issues', { where: { status: 'open' }, orderBy: { modified: 'desc' }, limit: 2 });

  it('returns the stored rows themselves if it selects nothing', () => {
    const db = tracker(0).now();
    expect(query('users', { limit: 1 })(db)[0]).toBe(db.users.get(0));
  });

  it('reads the past, and the writes of its transaction', () => {
    const store = tracker(10);
    const { result } = store.transact((tx) => {
      const before = ids(newest(tx));
      tx.issues.insert(issue(20));
      return [before, ids(newest(tx))];
    });
    expect(result).toEqual([
      [9, 8],
      [20, 9],
    ]);
    expect([ids(newest(store.asOf(1))), newest(store.asOf(0))]).toEqual([[9, 8], []]);
  });

  it('conflicts in expect only with changes of what it reads', () => {
    const store = tracker(100);
    const attempt = () => store.transact(() => {}, { expect: { query: newest, since: 1 } });
    store.transact((tx) => tx.issues.update(0, { title: 'an old one' }));
    store.transact((tx) => tx.issues.insert(issue(103)));
    attempt();
    store.transact((tx) => tx.issues.insert(issue(104)));
    expect(attempt).toThrow(failure({ code: 'Conflict' }));
  });

  it.each([
    [103, 1],
    [104, 2],
  ])('makes an async body run again only if its result may have changed (%i)', async (id, expected) => {
    const store = tracker(100);
    let runs = 0;
    await store.transactAsync(async (tx) => {
      const [first] = newest(tx);
      if (++runs === 1)
        await concurrently(() =>
          Promise.resolve().then(() => store.transact((other) => other.issues.insert(issue(id)))),
        );
      tx.users.update(0, { name: `saw ${first!.id}` });
    });
    expect([runs, store.now().users.get(0)!.name]).toEqual([expected, id === 104 ? 'saw 104' : 'saw 98']);
  });

  it('uses an index from when it is added until it is dropped, and not on older views', async () => {
    const store = tracker(100);
    const titled = query('issues', { where: { title: 'title 1' }, limit: 2 });
    const seen = (view: Parameters<typeof titled>[0]) => [ids(titled(view)), titled.explain(view).includes('byTitle')];
    const old = store.now();
    store.transact((tx) => tx.issues.delete(1));
    expect(seen(store.now())).toEqual([[3, 5], false]);
    const indexed = await store.addIndex('issues', 'byTitle', ['title']);
    expect([seen(store.now()), seen(old)]).toEqual([
      [[3, 5], true],
      [[1, 3], false],
    ]);
    indexed.dropIndex('issues', 'byTitle');
    expect(seen(store.now())).toEqual([[3, 5], false]);
  });

  it('reads states that are rebuilt from the log', () => {
    const store = createStore({ tables, history: { batches: 2 } });
    store.transact((tx) => tx.users.insert({ id: 0, name: '', team: '' }));
    for (let id = 0; id < 20; id++) store.transact((tx) => tx.issues.insert({ ...issue(id), assignee: null }));
    expect(ids(newest(store.asOf(5)))).toEqual([2, 1]);
  });

  it('reads the tables of projections, and has the same exact sums', () => {
    const payments = table(t.strict({ id: t.Int, by: t.string, amount: t.number }), { primaryKey: 'id' });
    const totals = groupBy({ name: 'totals', of: { payments }, by: 'by', measures: { total: sum('amount') } });
    const store = createStore({ tables: { payments }, projections: [totals] });
    store.transact((tx) =>
      [1e100, 0.1, 0.2, -1e100].forEach((amount, id) => tx.payments.insert({ id, by: 'ada', amount })),
    );
    const on = queryOn({ payments, ...totals.tables });
    const expected = [{ by: 'ada', total: 0.1 + 0.2 }];
    expect(on('payments', { groupBy: ['by'], measures: { total: { sum: 'amount' } } })(store.now())).toEqual(expected);
    expect(on('totals')(store.now())).toEqual(expected);
  });

  it('reaches into maps and into arrays of objects', () => {
    const store = tracker(3);
    store.transact((tx) =>
      tx.issues.update(1, {
        marks: { 'v1.2': 3 },
        steps: [
          { text: 'a', done: true },
          { text: 'b', done: false },
        ],
      }),
    );
    const db = store.now();
    expect(ids(query('issues', { where: { 'marks.v1.2': { gt: 2 } } })(db))).toEqual([1]);
    expect(ids(query('issues', { where: { 'marks.toString': { missing: false } } })(db))).toEqual([]);
    expect(ids(query('issues', { where: { steps: { some: { text: 'a', done: true } } } })(db))).toEqual([1]);
    expect(ids(query('issues', { where: { steps: { some: { text: 'b', done: true } } } })(db))).toEqual([]);
  });

  it('ignores letter case within not and within conditions on elements', () => {
    const store = tracker(2);
    store.transact((tx) => tx.issues.update(1, { steps: [{ text: 'Ship', done: false }] }));
    const found = (where: Where<typeof tables, 'issues'>) => ids(query('issues', { where })(store.now()));
    expect(found({ title: { not: 'TITLE 0', ignoreCase: true } })).toEqual([1]);
    expect(found({ title: { not: { endsWith: 'E 0' }, ignoreCase: true } })).toEqual([1]);
    expect(found({ labels: { some: 'LABEL 1', ignoreCase: true } })).toEqual([1]);
    expect(found({ steps: { some: { $or: [{ text: 'SHIP' }] }, ignoreCase: true } })).toEqual([1]);
    expect(found({ labels: { some: { eq: 'LABEL 1', ignoreCase: false }, ignoreCase: true } })).toEqual([]);
  });

  it('sums bigints exactly, once and live', () => {
    const store = tracker(3);
    const totals = query('issues', {
      groupBy: ['reporter'],
      measures: { all: { sum: 'cents' }, mean: { average: 'cents' } },
      having: { all: { ne: 0n } },
    });
    const results: unknown[] = [];
    store.live(totals).subscribe((rows) => results.push(rows.map(({ all, mean }) => [all, mean])));
    store.transact((tx) => [2n ** 70n, 1n].map((cents, id) => tx.issues.update(id, { cents })));
    expect(totals(store.now())).toEqual([{ reporter: 0, all: 2n ** 70n + 1n, mean: 2 ** 69 }]);
    store.transact((tx) => tx.issues.delete(0));
    store.transact((tx) => tx.issues.update(2, { cents: -1n }));
    expect(results).toEqual([[[null, null]], [[2n ** 70n + 1n, 2 ** 69]], [[1n, 1]], []]);
  });

  it('refuses to sum a field with both numbers and bigints', () => {
    const mixed = table(t.strict({ id: t.Int, n: t.union([t.number, t.bigint]) }), { primaryKey: 'id' });
    const parse = () => queryOn({ mixed }).parse({ from: 'mixed', measures: { all: { sum: 'n' } } });
    expect(parse).toThrow('needs a field with numbers, or one with bigints');
  });

  it('keeps a measure called __proto__ as a field', () => {
    const counted = query.parse(JSON.parse('{"from":"users","measures":{"__proto__":"count"}}'));
    expect(Object.entries(counted(tracker(0).now()) as object)).toEqual([['__proto__', 100]]);
  });

  it('throws an error that lists its parameters if it is run before they are bound', () => {
    const template = query('issues', { where: { id: param('id') }, limit: param('count') });
    expect(() => template(tracker(0).now() as never)).toThrow('first call it with a plain object of count, id');
  });

  it('says what it needs if it gets no view', () => {
    expect(() => newest(tracker(0) as never)).toThrow('needs a view or a transaction with the table issues');
  });

  it('says how to add a table that its view lacks', async () => {
    const store = createStore({ tables: { users: tables.users } });
    const advice = 'the table issues: add it to `tables`, or its projection to `projections`';
    expect(() => newest(store.now() as never)).toThrow(advice);
    await expect(readAt(store, 0, (db) => newest(db as never))).rejects.toThrow(advice);
  });
});

describe('pages', () => {
  const byPoints = query('issues', { select: ['id'], orderBy: { points: 'desc' }, limit: 2, after: param('after') });

  it('continue after a row that has been deleted, in a query that was sent', () => {
    const store = tracker(16);
    const { rows, next } = byPoints({}).page(store.now());
    store.transact((tx) => tx.issues.delete(7));
    const second = query.parse(JSON.parse(JSON.stringify(byPoints({ after: next }))));
    expect([ids(rows), second(store.now())]).toEqual([
      [15, 7],
      [{ id: 14 }, { id: 6 }],
    ]);
  });

  it('refuse a cursor of another order, and a query without a limit', () => {
    const db = tracker(16).now();
    const { next } = query('issues', { orderBy: { points: 'asc' }, limit: 2 }).page(db);
    for (const after of [next, '', 'no cursor', 'e30'])
      expect(() => byPoints({ after })).toThrow(failure({ code: 'TokenInvalid' }));
    expect(() => query('issues').page(db)).toThrow('pages need a limit');
  });
});
