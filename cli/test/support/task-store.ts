import * as t from 'io-ts';
import { date, event, openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';

const Task = t.strict({
  id: t.string,
  queue: t.string,
  priority: t.number,
  done: t.boolean,
  due: t.union([date, t.undefined]),
  note: t.union([t.string, t.null, t.undefined]),
});

// What a program exports for `--definitions`.
export const tables = {
  tasks: table(Task, { primaryKey: 'id', indexes: { byNote: { on: ['note'], unique: true, sparse: 'null' } } }),
  stock: table(t.strict({ shop: t.string, part: t.Int, count: t.Int }), { primaryKey: ['shop', 'part'] }),
};
export const events = { Shipped: event(t.strict({ task: t.string }), { personal: [] }) };
export const projections = [
  groupBy({ name: 'perQueue', of: { tasks: tables.tasks }, by: 'queue', measures: { tasks: count() } }),
];

export const modulePath = import.meta.filename;

type TaskOptions = { readonly environment?: string };

export async function openTasks(dir: string, options: TaskOptions = {}) {
  return openStore({
    tables,
    events,
    projections,
    log: fileLog({ dir }),
    onError: () => undefined,
    clock: () => Date.UTC(2026, 2, 1),
    ...options,
  });
}

/** Writes three batches, the last one by ada. */
export async function writeTasks(dir: string, options: TaskOptions = {}): Promise<void> {
  const store = await openTasks(dir, options);
  await store.transact((tx) => {
    tx.tasks.insert({ id: 't1', queue: 'mail', priority: 7, done: false, due: new Date(0), note: undefined });
    tx.tasks.insert({ id: 't2', queue: 'print', priority: 3, done: false, due: undefined, note: null });
    tx.stock.insert({ shop: 'paris', part: 17, count: 2 });
  });
  await store.transact((tx) => tx.emit('Shipped', { task: 't2' }), { id: 'request-1' });
  await store.transact((tx) => tx.tasks.update('t1', { done: true }), { meta: { actor: 'ada' } });
  await store.close();
}
