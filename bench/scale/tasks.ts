import * as t from 'io-ts';
import { createStore, table, type ByteCodec, type HistoryOptions, type Store, type ViewOf } from 'memoir';

import { Stopwatch } from '../harness/measure.js';
import type { Mode } from '../harness/mode.js';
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

const INDEXES = {
  byName: { on: ['namespace', 'name'], unique: true },
  byStatus: ['status'],
  byPriority: ['priority'],
} as const;

export const tasksTable = () => table(Task, { primaryKey: 'id', indexes: INDEXES });
type Tables = { readonly tasks: ReturnType<typeof tasksTable> };

export type TaskStore = Store<Tables>;
export type TaskView = ViewOf<TaskStore>;

/** The retention options of a store. */
export type Keep = 'all' | { readonly batches: number };

/** Options that differ from the usual measurement. */
interface TaskStoreOptions {
  readonly mode?: Mode;
  readonly codec?: ByteCodec;
  readonly history?: HistoryOptions;
}

/** Creates a store with all indexes, by default in production mode. */
export function tasksStore(keep: Keep = { batches: 100_000 }, options: TaskStoreOptions = {}): TaskStore {
  // Without a limit, as the benchmark measures the history that open views pin.
  return createStore({
    tables: { tasks: tasksTable() },
    mode: 'production',
    keep,
    pinnedBytesMax: Infinity,
    ...options,
  });
}

/** The secondary indexes, in the order in which their memory is measured. */
export const ADDED = ['byStatus', 'byPriority', 'byName', 'byCreated'] as const;

/** Creates a store with the first `count` indexes of `ADDED`. */
export function storeWithIndexes(count: number, keep: Keep): TaskStore {
  const all: Readonly<Record<string, unknown>> = { ...INDEXES, byCreated: ['createdAt'] };
  const indexes = Object.fromEntries(ADDED.slice(0, count).map((name) => [name, all[name]])) as typeof INDEXES;
  const tasks = table(Task, { primaryKey: 'id', indexes });
  return createStore({ tables: { tasks }, mode: 'production', keep, pinnedBytesMax: Infinity });
}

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

const CHUNK = 10_000;

/** Inserts rows in one transaction, and reads each index. Returns the time in ms, without that to create the rows. */
export function insertAll(store: TaskStore, from: number, to: number): number {
  const indexes = ADDED.filter((name) => name in store.stats().tables.tasks.indexes);
  const whole = new Stopwatch().start();
  const watch = new Stopwatch();
  let making = 0;
  store.transact((tx) => {
    for (let i = from; i < to; i += CHUNK) {
      watch.start();
      const rows = Array.from({ length: Math.min(CHUNK, to - i) }, (_, k) => rowOf(i + k));
      making += watch.stop();
      for (const row of rows) tx.tasks.insert(row);
    }
  });
  readIndexes(store, indexes);
  return whole.stop() - making;
}

/** The number of rows, and a hash that depends on their order. */
export function fingerprint(view: TaskView): string {
  let [count, hash] = [0, 0];
  for (const { priority, createdAt } of view.tasks.scan()) {
    hash = (Math.imul(hash, 31) + priority + createdAt) | 0;
    count++;
  }
  return `${count} ${hash}`;
}
