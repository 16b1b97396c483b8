import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, table, type RowOf } from 'memoir';
import { param, queryOn, type ResultOf, type Where } from 'memoir/query';

import { query, tables, tracker } from '../../support/queries/tracker.js';

type Issue = RowOf<typeof tables.issues>;
type User = RowOf<typeof tables.users>;

const store = tracker(0);
const db = store.now();

describe('the result of a query', () => {
  it('is a list of rows, on views and in transactions', async () => {
    const open = query('issues', { where: { status: 'open', points: { gte: 3 } }, orderBy: { modified: 'desc' } });
    expectTypeOf(open(db)).toEqualTypeOf<readonly Issue[]>();
    expectTypeOf(query('users')(db)).toEqualTypeOf<readonly User[]>();
    expectTypeOf<ResultOf<typeof open>>().toEqualTypeOf<readonly Issue[]>();
    expectTypeOf(store.read(open)).toEqualTypeOf<readonly Issue[]>();
    store.live(open).subscribe((rows) => expectTypeOf(rows).toEqualTypeOf<readonly Issue[]>());
    store.transact((tx) => open(tx), { expect: { query: open, since: 0 } });
    await store.transactAsync((tx) => open(tx));
    // @ts-expect-error a store without these tables
    open(createStore({ tables: {} }).now());
  });

  it('has the selected fields and the related rows', () => {
    const [row] = query('issues', {
      select: ['title', 'cents'],
      with: {
        assignee: { select: ['name'] },
        reporter: true,
        comments: { select: ['text'], orderBy: { id: 'desc' }, limit: 3 },
        sameTitle: { measures: { n: 'count' } },
      },
    })(db);
    expectTypeOf(row!).toEqualTypeOf<{
      readonly title: string;
      readonly cents?: bigint;
      readonly assignee: { readonly name: string } | null;
      readonly reporter: User;
      readonly comments: readonly { readonly text: string }[];
      readonly sameTitle: { readonly n: number };
    }>();
    const [user] = query('users', { with: { issuesByAssignee: { with: { reporter: { where: { id: 1 } } } } } })(db);
    expectTypeOf(user!.issuesByAssignee[0]!.reporter).toEqualTypeOf<User | null>();
  });

  it('has a bigint as the sum of bigints, and a number as their average', () => {
    const totals = query('issues', { measures: { all: { sum: 'cents' }, mean: { average: 'cents' } } });
    expectTypeOf(totals(db)).toEqualTypeOf<{ readonly all: bigint | null; readonly mean: number | null }>();
  });

  it('has Dates for periods, and the elements of arrays', () => {
    const days = query('comments', {
      groupBy: { day: { day: 'issue.modified' }, month: { month: 'text' }, label: { each: 'issue.labels' } },
      measures: { n: 'count' },
      having: { day: { gte: new Date(0) }, label: { startsWith: 'a' } },
      orderBy: { month: 'desc' },
    });
    expectTypeOf(days(db)[0]!).toEqualTypeOf<{
      readonly day: Date;
      readonly month: Date | null;
      readonly label: string;
      readonly n: number;
    }>();
    // @ts-expect-error not a time
    query('issues', { groupBy: { week: { week: 'cents' } } });
    // @ts-expect-error not an array
    query('issues', { groupBy: { title: { each: 'title' } } });
    // @ts-expect-error elements that are objects
    query('issues', { groupBy: { step: { each: 'steps' } } });
  });

  it('has the keys and measures of groups', () => {
    const teams = query('issues', {
      groupBy: { team: 'assignee.team', status: 'status' },
      measures: { n: 'count', points: { sum: 'points' }, last: { max: 'modified' }, most: { max: 'cents' } },
      having: { n: { gt: 1 }, team: { ne: null } },
      orderBy: [{ points: 'desc' }, { team: 'asc' }],
    });
    expectTypeOf(teams(db)[0]!).toEqualTypeOf<{
      readonly team: string | null;
      readonly status: 'open' | 'closed';
      readonly n: number;
      readonly points: number;
      readonly last: Date;
      readonly most: bigint | null;
    }>();
    expectTypeOf(query('comments', { groupBy: ['issue.reporter.team'] })(db)[0]!).toEqualTypeOf<{
      readonly 'issue.reporter.team': string;
    }>();
    expectTypeOf(query('issues', { measures: { mean: { average: 'points' } } })(db)).toEqualTypeOf<{
      readonly mean: number | null;
    }>();
  });
});

describe('parameters', () => {
  it('have the types of their places', () => {
    const found = query('issues', {
      where: {
        status: param('status'),
        $or: [{ id: { in: param('ids') } }, { $has: { assignee: { name: { startsWith: param('name') } } } }],
      },
      with: { comments: { limit: param('limit') } },
      after: param('after'),
    });
    expectTypeOf(found).parameter(0).toEqualTypeOf<{
      readonly status: 'open' | 'closed';
      readonly ids: readonly number[];
      readonly name: string;
      readonly limit: number;
      readonly after?: string | undefined;
    }>();
    expectTypeOf(found({ status: 'open', ids: [], name: '', limit: 1 })(db)[0]!.comments[0]!.text).toBeString();
    // @ts-expect-error the parameters come first
    found(db);
  });
});

describe('lists', () => {
  it('name the fields and counts of related rows', () => {
    const found = query('comments', {
      where: { 'issue.assignee.team': param('team'), $or: [{ 'issue.points': { gt: param('least') } }] },
      orderBy: [{ 'issue.reporter.name': 'asc' }, { 'issue.comments.$count': 'desc' }],
      offset: param('offset'),
      before: param('before'),
    });
    expectTypeOf(found).parameter(0).toEqualTypeOf<{
      readonly team: string | null;
      readonly least: number;
      readonly offset: number;
      readonly before?: string | undefined;
    }>();
    query('users', { with: { issuesByAssignee: { orderBy: { 'comments.$count': 'desc' }, offset: 1 } } });
    query('comments', { where: { 'issue.labels': { some: 'a' }, 'issue.place.city': null } });
    // @ts-expect-error a name is a string
    query('issues', { where: { 'assignee.name': 1 } });
    // @ts-expect-error a list has no fields
    query('issues', { orderBy: { 'comments.text': 'asc' } });
    // @ts-expect-error a count is only for the order
    query('issues', { where: { 'comments.$count': 1 } });
  });
});

describe('conditions', () => {
  it('reach into objects, maps and arrays', () => {
    query('issues', {
      where: { 'place.city': { contains: 'a', ignoreCase: true }, 'marks.speed': { gt: 1 }, place: { missing: false } },
    });
    query('issues', { where: { labels: { some: 'a', none: { startsWith: 'x' } }, steps: { every: { done: true } } } });
    query('issues', { where: { modified: { lt: new Date(0) }, cents: 1n, digest: new Uint8Array(1), assignee: null } });
  });

  it('can be built apart from a query', () => {
    const where: Where<typeof tables, 'issues'> = { $hasNo: { comments: true }, $not: { status: 'open' } };
    expectTypeOf(query('issues', { where })(db)).toEqualTypeOf<readonly Issue[]>();
  });

  it('work on unions of rows, recursive rows and references to the own table', () => {
    interface Tree {
      readonly size: number;
      readonly children: Tree[];
    }
    const Tree: t.Type<Tree> = t.recursion('Tree', () => t.strict({ size: t.number, children: t.array(Tree) }));
    const Node = t.union([
      t.strict({ kind: t.literal('leaf'), id: t.string, parent: t.string, $or: t.number }),
      t.strict({ kind: t.literal('root'), id: t.string, parent: t.null, tree: Tree }),
    ]);
    const nodes = table(Node, { primaryKey: 'id', references: { parent: { fields: ['parent'], to: 'self' } } });
    queryOn({ nodes })('nodes', {
      where: { $$or: 1, 'tree.children': { some: { children: { some: { size: 1 } } } }, $has: { nodesByParent: true } },
      with: { parent: true, nodes: true },
    });
  });
});

describe('a query does not compile', () => {
  it('with a wrong name', () => {
    // @ts-expect-error table
    query('isues');
    // @ts-expect-error option
    query('issues', { limit: 1, order: { id: 'asc' } });
    // @ts-expect-error field
    query('issues', { where: { id: 1, stauts: 'open' } });
    // @ts-expect-error operator
    query('issues', { where: { points: { gt: 1, below: 3 } } });
    // @ts-expect-error relation
    query('issues', { with: { assignee: true, owner: true } });
    // @ts-expect-error two references lead back
    query('users', { with: { issues: true } });
    // @ts-expect-error field of a related row
    query('issues', { where: { $or: [{ $has: { comments: { id: 1, title: 'a' } } }] } });
    // @ts-expect-error selected field
    query('issues', { with: { assignee: { select: ['title'] } } });
    // @ts-expect-error field of a group
    query('issues', { groupBy: ['status'], orderBy: { status: 'asc', points: 'asc' } });
    // @ts-expect-error stated field
    queryOn(tables, { relations: { users: { x: { table: 'issues', on: { name: 'name' } } } } });
  });

  it('with a wrong type', () => {
    // @ts-expect-error not a status
    query('issues', { where: { status: 'opne' } });
    // @ts-expect-error not text
    query('issues', { where: { points: { startsWith: '1' } } });
    // @ts-expect-error never null
    query('issues', { where: { title: null } });
    // @ts-expect-error not a number
    query('issues', { measures: { x: { sum: 'title' } } });
    // @ts-expect-error one row has no limit
    query('issues', { with: { assignee: { select: ['id'], limit: 1 } } });
    // @ts-expect-error a list has no order
    query('issues', { orderBy: { labels: 'asc' } });
  });
});

describe('a map in a related table', () => {
  const users = table(t.type({ id: t.string, settings: t.record(t.string, t.string) }), { primaryKey: 'id' });
  const posts = table(t.type({ id: t.string, author: t.string }), {
    primaryKey: 'id',
    references: { author: { fields: ['author'], to: () => users } },
  });
  const onBlog = queryOn({ users, posts });

  it('leaves a condition free to have the type of an interface', () => {
    interface Filter {
      readonly author?: string;
    }
    const where: Filter = {};
    expectTypeOf(onBlog('posts', { where })).toBeFunction();
  });

  it('admits no misspelt field', () => {
    const where = { autor: 'ada' };
    // @ts-expect-error field
    onBlog('posts', { where });
  });

  it('is reached with $has', () => {
    expectTypeOf(onBlog('posts', { where: { $has: { author: { 'settings.theme': 'dark' } } } })).toBeFunction();
  });
});
