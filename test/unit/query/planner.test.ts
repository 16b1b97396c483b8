import type { Query } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { query, tracker } from '../../support/queries/tracker.js';

const ISSUES = 2000;
const db = tracker(ISSUES).now();

/** The number of rows that a function takes from a view's tables. */
function rowsRead(run: (view: typeof db) => unknown): number {
  let count = 0;
  const counted = <A>(row: A) => (count++, row);
  const tables = (['users', 'issues', 'comments'] as const).map((name) => {
    const reader = db[name] as unknown as Record<'scan' | 'get' | 'find', (...args: unknown[]) => Iterable<unknown>>;
    const table = {
      statistics: Reflect.get(reader, 'statistics'),
      size: db[name].size,
      get: (key: unknown) => counted(reader.get(key)),
      find: (...args: unknown[]) => counted(reader.find(...args)),
      *scan(...args: unknown[]) {
        for (const row of reader.scan(...args)) yield counted(row);
      },
    };
    return [name, table];
  });
  run(Object.fromEntries(tables));
  return count;
}

describe('the planner', () => {
  it.each<[string, Query<unknown, typeof db>, number]>([
    ['order and limit', query('issues', { where: { status: 'open' }, orderBy: { modified: 'desc' }, limit: 5 }), 5],
    [
      'the order of each value in a list',
      query('issues', { where: { status: { in: ['open', 'closed'] } }, orderBy: { modified: 'desc' }, limit: 5 }),
      10,
    ],
    [
      'the first field of an order',
      query('issues', { orderBy: { points: 'desc', title: 'asc' }, limit: 5 }),
      ISSUES / 8 + 1,
    ],
    [
      'the rarest element of an array',
      query('issues', {
        where: { $and: [{ labels: { some: { startsWith: 'l' } } }, { labels: { some: 'label 7' } }] },
      }),
      ISSUES / 50,
    ],
    ['the smaller of two ranges', query('issues', { where: { status: 'open', points: { gte: 0 }, assignee: 4 } }), 20],
    [
      'a small range, not the order',
      query('issues', { where: { assignee: 4 }, orderBy: { points: 'asc' }, limit: 10 }),
      20,
    ],
    [
      'the order, not a large range',
      query('issues', { where: { status: 'open' }, orderBy: { points: 'asc' }, limit: 10 }),
      10,
    ],
    [
      'a range after a prefix',
      query('issues', { where: { status: 'open', modified: { gte: new Date(0), lt: new Date(3000) } } }),
      3,
    ],
    ['primary keys', query('issues', { where: { id: { in: [1, 5, 5] } } }), 2],
    ['null', query('issues', { where: { assignee: null } }), ISSUES / 10],
    ['an element', query('issues', { where: { labels: { some: 'label 3' } } }), ISSUES / 50],
    ['a prefix in any case', query('users', { where: { name: { startsWith: 'USER 1', ignoreCase: true } } }), 11],
    ['each branch of an or', query('issues', { where: { $or: [{ assignee: 4 }, { id: 7 }] } }), 21],
    [
      'the selective side of a join',
      query('comments', { where: { $has: { issue: { $has: { assignee: { name: 'User 4' } } } } } }),
      2 * (1 + 20) + 1 + 40,
    ],
    [
      'the own side, if that is selective',
      query('issues', { where: { id: 1, $has: { comments: { text: { contains: 't' } } } } }),
      2,
    ],
    [
      'the limit of related rows',
      query('users', { limit: 3, with: { issuesByAssignee: { orderBy: { id: 'desc' }, limit: 2 } } }),
      9,
    ],
  ])('uses an index for %s', (_, planned, rows) => {
    expect(rowsRead(planned), planned.explain(db)).toBeLessThanOrEqual(rows);
    expect(rowsRead(planned)).toBeGreaterThan(0);
  });

  it('begins a page at its cursor, also among rows that tie', () => {
    const paged = query('issues', { orderBy: { points: 'desc' }, limit: 200 });
    const { next } = paged.page(db);
    expect(rowsRead((view) => paged.page(view, next))).toBe(202);
  });

  it('does not look up each value of a long list again for each row that it joins', async () => {
    const store = tracker(100);
    await store.addIndex('issues', 'byTitle', ['title', 'points']);
    const planOf = (length: number) => {
      const points = { in: Array.from({ length }, (_, i) => i) };
      return query('issues', { with: { sameTitle: { where: { points } } } }).explain(store.now());
    };
    expect(planOf(3)).toContain('scan byTitle [title = ?, 0] and 2 more');
    expect(planOf(1000)).toContain('scan byTitle [title = ?]');
  });

  it('reads a related row once, however many rows refer to it', () => {
    expect(rowsRead(query('issues', { groupBy: ['assignee.team'] }))).toBe(ISSUES + 90);
  });

  it('reads a table once for a join without an index', () => {
    expect(rowsRead(query('issues', { with: { sameTitle: { orderBy: { points: 'desc' }, limit: 1 } } }))).toBe(
      2 * ISSUES,
    );
    expect(rowsRead(query('issues', { where: { $hasNo: { sameTitle: { 'place.city': 'Bonn' } } } }))).toBe(2 * ISSUES);
  });

  it('reads a table once for each level of nested joins without an index', () => {
    const where = Array.from({ length: 10 }).reduce<object>((inner) => ({ $has: { sameTitle: inner } }), {});
    expect(rowsRead(query.parse({ from: 'issues', where }))).toBe(11 * ISSUES);
  });
});

describe('explain', () => {
  it('shows each step, and reads no rows', () => {
    const planned = query('comments', {
      where: { $has: { issue: { assignee: 4 } } },
      with: { issue: { with: { sameTitle: { groupBy: ['assignee.team'], limit: 2 } } } },
      orderBy: { text: 'desc' },
    });
    expect(rowsRead((view) => planned.explain(view))).toBe(0);
    expect(planned.explain(db).split('\n')).toEqual([
      'comments: scan references.issue [issue = ?]',
      '  start from issues: scan references.assignee [4], 20 entries',
      '  sort by text desc, id desc',
      '  with issue: issues: look up primaryKey [id = ?]',
      '    with sameTitle: issues: read once, and hash by title',
      "      missing index on issues: ['title']",
      '      assignee.team: users: look up primaryKey [id = ?]',
      '      group by assignee.team',
      '      limit 2',
    ]);
  });

  it.each<[Query<unknown, typeof db>, string | undefined]>([
    [query('issues', { where: { title: 'a' }, orderBy: { points: 'desc' } }), "['title', 'points']"],
    [query('issues', { where: { status: 'open', points: { gt: 3 } } }), "['status', 'points']"],
    [query('issues', { where: { cents: 1n } }), "{ on: ['cents'], sparse: true }"],
    [query('issues', { where: { title: { eq: 'A', ignoreCase: true } } }), "{ on: ['title'], lower: true }"],
    [query('issues', { where: { status: 'open' }, orderBy: { modified: 'desc' } }), undefined],
    [query('issues', { where: { title: { contains: 'a' } } }), undefined],
    [query('issues', { where: { digest: new Uint8Array(1) }, orderBy: { cents: 'asc' } }), undefined],
    [query('issues', { where: { labels: { some: 'label 1' } } }), undefined],
    [query('users', { where: { name: 'User 1' } }), undefined],
    [query('issues'), undefined],
  ])('names the index that is missing: %#', (planned, index) => {
    expect(/missing index on \w+: (.*)/.exec(planned.explain(db))?.[1]).toBe(index);
  });
});

describe('a strict store', () => {
  it.each<[string, Query<unknown, typeof db>, string[]]>([
    ['filter', query('issues', { where: { title: 'none' } }), ['title']],
    ['sort', query('issues', { orderBy: { title: 'asc' }, limit: 5 }), ['title']],
    ['join', query('issues', { limit: 1, with: { sameTitle: { limit: 1 } } }), ['title']],
  ])('refuses a %s without an index, until it has the one that the error names', async (_, planned, fields) => {
    const store = tracker(300, { filterRows: 100 });
    const message = expect.stringContaining(`Add the index ['${fields.join("', '")}']`);
    expect(() => planned(store.now())).toThrow(
      expect.objectContaining({ code: 'FilterRefused', table: 'issues', message }),
    );
    await store.addIndex('issues', 'suggested', fields as ['title']);
    expect(planned(store.now())).toEqual(planned(tracker(300).now()));
  });

  it('allows small tables, filters that keep many rows, and sorting rows that are all returned', () => {
    const view = tracker(300, { filterRows: 100 }).now();
    expect(query('users', { where: { team: 'none' } })(view)).toEqual([]);
    expect(
      query('issues', { where: { title: 'title 1' }, orderBy: { assignee: 'asc', title: 'asc' } })(view),
    ).toHaveLength(150);
  });
});
