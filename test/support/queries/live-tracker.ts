import * as t from 'io-ts';
import { createStore, table, type StoreOptions, type Transaction } from 'memoir';
import { queryOn } from 'memoir/query';
import { vi } from 'vitest';

import { ScanIterator } from '../../../src/engine/views/scan-iterator.js';
import { UntypedTableReader } from '../../../src/engine/views/table-reader.js';
import { onError } from '../assertions/live-results.js';

const users = table(t.strict({ id: t.number, name: t.string, team: t.string }), { primaryKey: 'id' });
const issues = table(
  t.strict({ id: t.number, assignee: t.union([t.number, t.null]), open: t.boolean, points: t.number, rank: t.number }),
  {
    primaryKey: 'id',
    indexes: { byRank: ['open', 'rank'] },
    references: { assignee: { fields: ['assignee'], to: () => users, onDelete: 'setNull' } },
  },
);
const comments = table(t.strict({ id: t.number, issue: t.number, text: t.string }), {
  primaryKey: 'id',
  references: { issue: { fields: ['issue'], to: () => issues, onDelete: 'cascade' } },
});

export const tables = { users, issues, comments };
export type Tx = Transaction<typeof tables>;
export const query = queryOn(tables);

export const board = query('issues', {
  where: { open: true },
  select: ['id'],
  with: { assignee: { select: ['name'] }, comments: { select: ['text'], orderBy: { id: 'desc' }, limit: 2 } },
  orderBy: { rank: 'desc' },
  limit: 3,
});

export const teams = query('issues', {
  where: { open: true },
  groupBy: { team: 'assignee.team' },
  measures: { points: { sum: 'points' }, top: { max: 'rank' } },
});

/** Each user has ten open issues, whose rank is their id, and each issue has a comment with its id. */
export function fill(tx: Tx, size: number): void {
  for (let id = 0; id < size / 10; id++) tx.users.insert({ id, name: `user ${id}`, team: `team ${id % 2}` });
  for (let id = 0; id < size; id++) {
    tx.issues.insert({ id, assignee: Math.floor(id / 10), open: true, points: 1, rank: id });
    tx.comments.insert({ id, issue: id, text: `comment ${id}` });
  }
}

export function tracker(size: number, options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, onError, ...options });
  store.transact((tx) => fill(tx, size));
  return store;
}

/** The steps of scans and the lookups of keys during some work. */
export function rowsRead(work: () => unknown): number {
  const spies = [
    vi.spyOn(ScanIterator.prototype, 'next'),
    vi.spyOn(UntypedTableReader.prototype, 'find'),
    vi.spyOn(UntypedTableReader.prototype, 'get'),
  ];
  try {
    work();
    return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}
