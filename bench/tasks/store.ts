import * as t from 'io-ts';
import { table, type Store } from 'memoir';

import { STATUSES } from '../peers/rows.js';
import { rowOf } from './rows.js';

export const Task = t.strict({
  id: t.string,
  namespace: t.string,
  name: t.string,
  status: t.string,
  priority: t.number,
  createdAt: t.number,
  tags: t.readonlyArray(t.string),
});

export const INDEXES = {
  byName: { on: ['namespace', 'name'], unique: true },
  byStatus: ['status'],
  byPriority: ['priority'],
} as const;

export const tasksTable = () => table(Task, { primaryKey: 'id', indexes: INDEXES });
type Tables = { readonly tasks: ReturnType<typeof tasksTable> };

export type TaskStore = Store<Tables>;

/** Adds a subscriber and a live query. The returned function ends them, and checks that they were notified. */
export function watched(store: Pick<TaskStore, 'head' | 'changes' | 'live'>): () => void {
  let [batches, answers] = [0, 0];
  const { head } = store;
  const told = store.changes().subscribe(() => batches++);
  const live = store.live((db) => db.tasks.first('byStatus', { prefix: [STATUSES[1]] })?.id);
  const asked = live.subscribe(() => answers++);
  return () => {
    told.unsubscribe();
    asked.unsubscribe();
    if (batches !== store.head - head)
      throw new Error(`the subscriber received ${batches} batches, not ${store.head - head}`);
    if (answers === 0) throw new Error('the live query returned no result');
  };
}

/**
 * Reads the first row of each index. A store sorts new index entries only when they are read or when it is idle, so
 * every timed write ends with this.
 */
export function readIndexes(store: Pick<TaskStore, 'read'>, names: readonly string[] = Object.keys(INDEXES)): void {
  store.read(({ tasks }) => [tasks.first(), ...names.map((name) => tasks.first(name as keyof typeof INDEXES))]);
}

/** Inserts rows in one transaction, and reads each index. */
export function insertAll(store: TaskStore, rows: number, indexes?: readonly string[]): void {
  store.transact((tx) => {
    for (let i = 0; i < rows; i++) tx.tasks.insert(rowOf(i));
  });
  readIndexes(store, indexes);
}
