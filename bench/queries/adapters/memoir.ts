import { param, queryOn } from 'memoir/query';

import type { Peer } from '../peer.js';
import { tables, writerOf, type Tracker, type TrackerView } from '../tracker.js';
import { PROJECT, type Pairs, type QueryName } from '../workload.js';

// Stated relations, since references would add their checks to each write, which the other stores do not make.
const query = queryOn(tables, {
  relations: {
    issues: {
      user: { table: 'users', on: { assignee: 'id' }, one: true },
      comments: { table: 'comments', on: { id: 'issue' } },
    },
  },
});

const board = query('issues', {
  where: { status: 'open' },
  select: ['id'],
  with: { user: { select: ['name'] } },
  orderBy: { modified: 'desc' },
  limit: 50,
});

const thread = query('issues', {
  where: { project: PROJECT },
  select: ['id'],
  with: { comments: { select: ['id'], orderBy: { id: 'desc' }, limit: 3 } },
  orderBy: { modified: 'desc' },
  limit: 20,
});

const counts = query('issues', { where: { status: 'open' }, groupBy: ['project'], measures: { issues: 'count' } });

const teams = query('issues', {
  where: { status: 'open' },
  groupBy: { team: 'user.team' },
  measures: { points: { sum: 'points' } },
  orderBy: [{ points: 'desc' }, { team: 'asc' }],
  limit: 10,
});

export const DECLARED = { board, thread, counts, teams };

const commentsOf = query('comments', { where: { issue: param('issue') }, orderBy: { id: 'desc' }, limit: 3 });

export const newestComments = (issue: number) => commentsOf({ issue });

/** The queries as data, kept up to date by `store.live`. */
export function liveByDeltas(store: Tracker): Peer {
  const watch = <R>(live: (db: TrackerView) => readonly R[], pair: (row: R) => Pairs[number]) => {
    let last: readonly R[];
    const subscription = store.live(live).subscribe((rows) => (last = rows));
    return { read: () => last.map(pair), stop: () => subscription.unsubscribe() };
  };
  const watchers: Readonly<Record<QueryName, () => ReturnType<typeof watch>>> = {
    board: () => watch(board, ({ id, user }) => [id, user?.name]),
    thread: () => watch(thread, ({ id, comments }) => [id, comments.map((comment) => comment.id)]),
    counts: () => watch(counts, ({ project, issues }) => [project, issues]),
    teams: () => watch(teams, ({ team, points }) => [team, points]),
  };
  return { name: 'memoir', watch: (name) => watchers[name](), write: writerOf(store) };
}
