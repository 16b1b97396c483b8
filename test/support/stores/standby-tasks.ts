import { event, openStore, table, type DurableStore } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { onTestFinished } from 'vitest';
import * as z from 'zod';

const fields = { id: z.int(), owner: z.int(), name: z.string(), hours: z.number() };
const indexes = { byOwner: ['owner'] } as const;

export const tasks = table(z.object(fields), { primaryKey: 'id', indexes });
export const users = table(z.object({ id: z.int() }), { primaryKey: 'id' });
export const events = { Paid: event(z.object({ n: z.int() }), { personal: [] }) };

/** The options of the release that has the folder open. */
export const release = { tables: { tasks, users }, events, stateHash: true };

export type TaskStore = DurableStore<typeof release.tables, typeof events>;

export const TASKS = 40;

/** The release with other fields or options of the tasks. */
export function withTasks(more: z.ZodRawShape, options: object = {}): object {
  const changed = table(z.object({ ...fields, ...more }) as never, { primaryKey: 'id', indexes, ...options });
  return { ...release, tables: { tasks: changed, users } };
}

/** Opens a store that closes at the end of the test. */
export async function openTasks(options: object, log: FileLogOptions): Promise<TaskStore> {
  const store = await openStore({ ...(options as typeof release), log: fileLog(log) });
  onTestFinished(() => store.close());
  return store;
}

/** Commits batches that update, delete and emit. */
export async function writeTasks(store: TaskStore, count = 10): Promise<void> {
  for (let i = 0; i < count; i++) {
    await store.transact((tx) => {
      const n = tx.nextId('n');
      tx.tasks.put({ id: n % 20, owner: n % 5, name: `changed ${n}`, hours: n });
      tx.emit('Paid', { n }, { stream: `s${n % 3}` });
      if (n % 7 === 0) tx.tasks.delete((n - 3) % 20);
    });
  }
}

/** Opens a store with users, tasks, a snapshot, and batches after it. */
export async function filledTasks(options: object, log: FileLogOptions): Promise<TaskStore> {
  const store = await openTasks(options, log);
  await store.transact((tx) => {
    for (let id = 0; id < 5; id++) tx.users.insert({ id });
    for (let id = 0; id < TASKS; id++) tx.tasks.insert({ id, owner: id % 5, name: `task ${id}`, hours: 1 });
  });
  await writeTasks(store);
  await store.saveSnapshot();
  await writeTasks(store);
  return store;
}
