import type { Peer, Watched } from '../peer.js';
import { writerOf, type Tracker, type TrackerView } from '../tracker.js';
import { addTo, byProject, PROJECT, topTeams, type Issue, type Pairs, type QueryName } from '../workload.js';

/** The newest issues that match, each with what is shown beside it. */
interface Newest {
  readonly limit: number;
  matches(issue: Issue): boolean;
  /** The issues that were modified before a time, newest first. */
  scan(db: TrackerView, before: number, limit: number): Iterable<Issue>;
  pair(db: TrackerView, issue: Issue): Pairs[number];
}

const BOARD: Newest = {
  limit: 50,
  matches: ({ status }) => status === 'open',
  scan: (db, before, limit) =>
    db.issues.scan('byStatus', { prefix: ['open'], lt: ['open', before], reverse: true, limit }),
  pair: (db, { id, assignee }) => [id, db.users.get(assignee)!.name],
};

const THREAD: Newest = {
  limit: 20,
  matches: ({ project }) => project === PROJECT,
  scan: (db, before, limit) =>
    db.issues.scan('byProject', { prefix: [PROJECT], lt: [PROJECT, before], reverse: true, limit }),
  pair: (db, { id }) => [
    id,
    Array.from(db.comments.scan('byIssue', { prefix: [id], reverse: true, limit: 3 }), (comment) => comment.id),
  ],
};

/** Totals of the open issues. */
interface Totals<K> {
  key(db: TrackerView, issue: Issue): K;
  value(issue: Issue): number;
  result(totals: Map<K, number>): Pairs;
}

const COUNTS: Totals<number> = { key: (_, { project }) => project, value: () => 1, result: byProject };

const TEAMS: Totals<string> = {
  key: (db, { assignee }) => db.users.get(assignee)!.team,
  value: ({ points }) => points,
  result: topTeams,
};

/** The queries as functions that a user would write. */
export const FUNCTIONS: Readonly<Record<QueryName, (db: TrackerView) => Pairs>> = {
  board: (db) => Array.from(BOARD.scan(db, Infinity, BOARD.limit), (issue) => BOARD.pair(db, issue)),
  thread: (db) => Array.from(THREAD.scan(db, Infinity, THREAD.limit), (issue) => THREAD.pair(db, issue)),
  counts: (db) => byProject(totalsOf(db, COUNTS)),
  teams: (db) => topTeams(totalsOf(db, TEAMS)),
};

function totalsOf<K>(db: TrackerView, query: Totals<K>): Map<K, number> {
  const totals = new Map<K, number>();
  for (const issue of db.issues.scan('byStatus', { prefix: ['open'] }))
    addTo(totals, query.key(db, issue), query.value(issue));
  return totals;
}

/** The functions as live queries. */
export function functions(store: Tracker): Peer {
  return {
    name: 'a function',
    runsAgain: true,
    watch(query) {
      let last: Pairs;
      const subscription = store.live(FUNCTIONS[query]).subscribe((result) => (last = result));
      return { read: () => last, stop: () => subscription.unsubscribe() };
    },
    write: writerOf(store),
  };
}

/** Deltas that are written for these queries and for updates of issues only: the limit of what deltas can reach. */
export function deltasByHand(store: Tracker): Peer {
  const watchers = {
    board: () => watchNewest(store, BOARD),
    thread: () => watchNewest(store, THREAD),
    counts: () => watchTotals(store, COUNTS),
    teams: () => watchTotals(store, TEAMS),
  };
  return { name: 'deltas by hand', issuesOnly: true, watch: (query) => watchers[query](), write: writerOf(store) };
}

function follow(store: Tracker, first: Pairs, step: (db: TrackerView, before: Issue, after: Issue) => Pairs): Watched {
  let last = first;
  const subscription = store.changes().subscribe(({ changes }) =>
    store.read((db) => {
      for (const { before, after } of changes) last = step(db, before as Issue, after as Issue);
    }),
  );
  return { read: () => last, stop: () => subscription.unsubscribe() };
}

function watchNewest(store: Tracker, query: Newest): Watched {
  const read = (db: TrackerView, before: number, limit: number) =>
    Array.from(query.scan(db, before, limit), (issue) => ({ issue, pair: query.pair(db, issue) }));
  let rows = store.read((db) => read(db, Infinity, query.limit));
  const result = () => rows.map(({ pair }) => pair);
  return follow(store, result(), (db, before, after) => {
    if (query.matches(before)) rows = rows.filter(({ issue }) => issue.id !== before.id);
    const at = query.matches(after) ? rows.findIndex(({ issue }) => issue.modified < after.modified) : -1;
    if (at >= 0) rows.splice(at, 0, { issue: after, pair: query.pair(db, after) });
    if (rows.length > query.limit) rows.pop();
    if (rows.length < query.limit) rows.push(...read(db, rows.at(-1)!.issue.modified, 1));
    return result();
  });
}

function watchTotals<K>(store: Tracker, query: Totals<K>): Watched {
  const totals = store.read((db) => totalsOf(db, query));
  return follow(store, query.result(totals), (db, before, after) => {
    if (before.status === 'open') addTo(totals, query.key(db, before), -query.value(before));
    if (after.status === 'open') addTo(totals, query.key(db, after), query.value(after));
    // A group without rows has no result.
    if (totals.get(query.key(db, before)) === 0) totals.delete(query.key(db, before));
    return query.result(totals);
  });
}
