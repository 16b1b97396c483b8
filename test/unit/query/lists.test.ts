import { param, queryOn, type Where } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { issue, query, tables, tracker } from '../../support/queries/tracker.js';

const ids = (rows: readonly { id: number }[]) => rows.map(({ id }) => id);
const failure = (fields: object) => expect.objectContaining(fields);

const list = query('issues', { limit: 2, offset: param('offset'), after: param('after'), before: param('before') });

describe('offset', () => {
  it('skips rows from the start, after a cursor, and before one', () => {
    const db = tracker(10).now();
    const { rows, next, previous } = list({ offset: 4 }).page(db);
    expect(ids(rows)).toEqual([4, 5]);
    expect(ids(list({ offset: 1, after: next })(db))).toEqual([7, 8]);
    expect(ids(list({ offset: 1, before: previous })(db))).toEqual([1, 2]);
    expect(list({ offset: 10 }).page(db)).toEqual({ rows: [] });
  });

  it('is replaced by the cursor that page gets', () => {
    const db = tracker(10).now();
    const third = list({ offset: 4 });
    const { next, previous } = third.page(db);
    expect([previous, next].map((cursor) => ids(third.page(db, cursor).rows))).toEqual([
      [2, 3],
      [6, 7],
    ]);
  });

  it('reads no related rows of skipped rows', () => {
    const store = tracker(10);
    const third = query('issues', { with: { comments: true }, offset: 2, limit: 1 });
    const attempt = () => store.transact(() => {}, { expect: { query: third, since: 1 } });
    store.transact((tx) => tx.comments.update(0, { text: 'on a skipped issue' }));
    attempt();
    store.transact((tx) => tx.comments.update(4, { text: 'on the third' }));
    expect(attempt).toThrow(failure({ code: 'Conflict' }));
  });

  it('is refused by a strict store only if an index is missing', () => {
    const db = tracker(100, { filterRows: 10 }).now();
    expect(ids(list({ offset: 50 })(db))).toEqual([50, 51]);
    const byTitle = query('issues', { orderBy: { title: 'asc' }, offset: 50, limit: 2 });
    expect(() => byTitle(db)).toThrow(failure({ code: 'FilterRefused' }));
  });

  it.each([-1, 1.5, NaN])('cannot be %d', (offset) => {
    expect(() => list({ offset })).toThrow(failure({ reason: 'QueryInvalid', path: 'issues.offset' }));
  });
});

describe('the previous page', () => {
  it('is read backwards from its cursor, and not from the start', () => {
    const store = tracker(100);
    const earlier = list({ offset: 0, before: list({ offset: 50 }).page(store.now()).previous });
    expect(earlier.explain(store.now())).toContain('scan primaryKey in reverse');
    const attempt = () => store.transact(() => {}, { expect: { query: earlier, since: 1 } });
    store.transact((tx) => [0, 47, 60].map((id) => tx.issues.update(id, { title: 'outside' })));
    attempt();
    store.transact((tx) => tx.issues.update(48, { title: 'inside' }));
    expect(attempt).toThrow(failure({ code: 'Conflict' }));
  });

  it('refuses a cursor in the wrong option, and two cursors', () => {
    const { next, previous } = list({ offset: 4 }).page(tracker(10).now());
    for (const cursors of [{ after: previous }, { before: next }])
      expect(() => list({ offset: 0, ...cursors })).toThrow('pass the cursor next as after');
    expect(() => list({ offset: 0, after: next, before: previous })).toThrow('cannot be combined with after');
  });

  it('leaves the cursors of the next page as memoir 0.4 writes them', () => {
    expect(list({ offset: 0 }).page(tracker(3).now()).next).toBe('WyIraWQiLFsxXV0');
  });
});

describe('a field of a related row', () => {
  it('is null in a condition if there is no such row', () => {
    const db = tracker(10).now();
    const found = (where: Where<typeof tables, 'issues'>) => ids(query('issues', { where })(db));
    expect(found({ 'assignee.team': 'team 4' })).toEqual([4]);
    expect(found({ 'assignee.team': null })).toEqual([9]);
    expect(found({ id: { gt: 6 }, 'assignee.team': { ne: 'team 3' } })).toEqual([7, 9]);
  });

  it('lets the planner start from the related rows', () => {
    const named = query('comments', { where: { 'issue.assignee.name': 'User 7' } });
    expect(named.explain(tracker(200).now())).toContain('start from users: scan byName');
  });

  it('is refused in a condition if the relation may find several rows', () => {
    expect(() => query.parse({ from: 'issues', where: { 'comments.text': 'a' } })).toThrow('there is no field');
    const on = queryOn(tables, { relations: { users: { peer: { table: 'users', on: { team: 'team' }, one: true } } } });
    expect(() => on('users', { where: { 'peer.name': 'a' } })).toThrow('use $has');
  });
});

describe('an order by related rows', () => {
  const top = query('issues', { orderBy: { 'comments.$count': 'desc', 'assignee.name': 'asc' }, offset: 1, limit: 2 });

  it('is live when only related rows change', () => {
    const store = tracker(4);
    const results: number[][] = [];
    store.live(top).subscribe((rows) => results.push(ids(rows)));
    store.transact((tx) => tx.comments.insert({ id: 100, issue: 3, text: '' }));
    store.transact((tx) => tx.users.update(0, { name: 'Zoe' }));
    expect(results).toEqual([
      [1, 2],
      [0, 1],
      [1, 2],
    ]);
  });

  it('makes `expect` conflict when a count of related rows changes', () => {
    const store = tracker(4);
    store.transact((tx) => tx.comments.delete(7));
    const attempt = () => store.transact(() => {}, { expect: { query: top, since: 1 } });
    expect(attempt).toThrow(failure({ code: 'Conflict' }));
  });

  it('is explained, and allowed in a strict store, since no index can have it', () => {
    const store = tracker(50, { filterRows: 10 });
    store.transact((tx) => tx.issues.insert(issue(50)));
    expect(ids(top(store.now()))).toEqual([19, 29]);
    expect(top.explain(store.now()).split('\n')).toEqual([
      'issues: scan primaryKey, 51 entries',
      expect.stringContaining('comments.$count: comments: scan'),
      '  assignee.name: users: look up primaryKey [id = ?]',
      '  sort by comments.$count desc, assignee.name, id',
      '  offset 1',
      '  limit 2',
    ]);
  });
});
