import * as t from 'io-ts';
import { bytes, createStore, date, table, type Strict } from 'memoir';
import { queryOn } from 'memoir/query';

const users = table(t.strict({ id: t.Int, name: t.string, team: t.string }), {
  primaryKey: 'id',
  indexes: { byName: { on: ['name'], lower: true } },
});

const Issue = t.exact(
  t.intersection([
    t.type({
      id: t.Int,
      status: t.keyof({ open: null, closed: null }),
      points: t.number,
      modified: date,
      assignee: t.union([t.Int, t.null]),
      reporter: t.Int,
      title: t.string,
      labels: t.array(t.string),
    }),
    t.partial({
      place: t.strict({ city: t.string }),
      marks: t.record(t.string, t.number),
      steps: t.array(t.strict({ text: t.string, done: t.boolean })),
      cents: t.bigint,
      digest: bytes,
    }),
  ]),
);
const issues = table(Issue, {
  primaryKey: 'id',
  indexes: { byStatus: ['status', 'modified'], byPoints: ['points'], byLabel: { each: 'labels' } },
  references: {
    assignee: { fields: ['assignee'], to: () => users, onDelete: 'setNull' },
    reporter: { fields: ['reporter'], to: () => users },
  },
});

const comments = table(t.strict({ id: t.Int, issue: t.Int, text: t.string }), {
  primaryKey: 'id',
  references: { issue: { fields: ['issue'], to: () => issues, onDelete: 'cascade' } },
});

export const tables = { users, issues, comments };

export const query = queryOn(tables, {
  relations: { issues: { sameTitle: { table: 'issues', on: { title: 'title' } } } },
});

export function issue(id: number) {
  return {
    id,
    status: id % 4 === 3 ? ('closed' as const) : ('open' as const),
    points: id % 8,
    modified: new Date(id * 1000),
    assignee: id % 10 === 9 ? null : id % 100,
    reporter: 0,
    title: `title ${id % 2}`,
    labels: [`label ${id % 50}`],
  };
}

/** An issue tracker with 100 users in 5 teams, and two comments on each issue. */
export function tracker(issueCount: number, strict?: Strict) {
  const store = createStore({ tables, ...(strict && { strict }) });
  store.transact((tx) => {
    for (let id = 0; id < 100; id++) tx.users.insert({ id, name: `User ${id}`, team: `team ${id % 5}` });
    for (let id = 0; id < issueCount; id++) tx.issues.insert(issue(id));
    for (let id = 0; id < 2 * issueCount; id++) tx.comments.insert({ id, issue: id >> 1, text: `text ${id}` });
  });
  return store;
}
