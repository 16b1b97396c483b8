import * as t from 'io-ts';
import { createStore, table, type Store, type ViewOf } from 'memoir';

import type { Mode } from '../harness/mode.js';
import type { Peer } from './peer.js';
import { TABLES, type Workload } from './workload.js';

const users = table(t.strict({ id: t.number, name: t.string, team: t.string }), { primaryKey: 'id' });

const Issue = t.strict({
  id: t.number,
  project: t.number,
  assignee: t.number,
  status: t.string,
  points: t.number,
  modified: t.number,
  title: t.string,
});

const issues = table(Issue, {
  primaryKey: 'id',
  indexes: { byStatus: ['status', 'modified'], byProject: ['project', 'modified'], byAssignee: ['assignee'] },
});

const comments = table(t.strict({ id: t.number, issue: t.number, text: t.string }), {
  primaryKey: 'id',
  indexes: { byIssue: ['issue'] },
});

export const tables = { users, issues, comments };
export type Tracker = Store<typeof tables>;
export type TrackerView = ViewOf<Tracker>;

const BATCH_ROWS = 50_000;

/** A store with the rows of a workload. */
export function loadTracker(data: Workload, mode: Mode): Tracker {
  const store = createStore({ tables, mode });
  for (const name of TABLES) {
    for (let from = 0; from < data[name].length; from += BATCH_ROWS) {
      store.transact((tx) => {
        for (const row of data[name].slice(from, from + BATCH_ROWS)) tx[name].insert(row as never);
      });
    }
  }
  // Loaded entries are sorted when an index is first read, which must not count as the time of a query.
  store.read((db) => {
    for (const index of ['byStatus', 'byProject', 'byAssignee'] as const) db.issues.first(index);
    db.comments.first('byIssue');
  });
  return store;
}

export function writerOf(store: Tracker): Peer['write'] {
  return (name, row) => void store.transact((tx) => void tx[name].put(row as never));
}
