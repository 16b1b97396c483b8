// The tables and stores that most cases share: a help desk with one user and some tickets.
import { DatabaseSync } from 'node:sqlite';

import { createStore, event, openStore, table, type Transaction } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { queryOn } from 'memoir/query';
import * as z from 'zod';

import { freshFolder } from '../durable/folder.js';
import { times } from './side.js';

export const Ticket = z.object({ id: z.int(), title: z.string(), hours: z.int(), user: z.int() });
export const users = table(z.object({ id: z.int(), team: z.string(), lastSeen: z.int() }), { primaryKey: 'id' });
export const tickets = table(Ticket, {
  primaryKey: 'id',
  indexes: { byHours: ['hours'], byUser: ['user'] },
  references: { owner: { fields: ['user'], to: () => users, onDelete: 'cascade' } },
});
export const tables = { users, tickets };
export const events = { Paid: event(z.object({ sum: z.int() }), { personal: [] }) };
export const query = queryOn(tables);
export const definitions = { tables, events, environment: 'bench' };

export type Tx = Pick<Transaction<typeof tables, typeof events>, 'users' | 'tickets'>;

export const ticket = (id: number) => ({ id, title: `Ticket ${id}`, hours: id, user: 0 });
export const retitle = (id: number, i: number) => (tx: Tx) => void tx.tickets.update(id, { title: `Title ${i}` });
export const newLog = (dir = freshFolder()) => fileLog({ dir, fsync: 'never' });

interface Writable<T> {
  transact(body: (tx: T) => void): unknown;
}

/** Commits a transaction for each number below `count`, with 500 in flight. */
export async function commitAll<T>(store: Writable<T>, count: number, body: (tx: T, i: number) => unknown) {
  for (let first = 0; first < count; first += 500)
    await Promise.all(times(Math.min(500, count - first), (i) => store.transact((tx) => void body(tx, first + i))));
}

/** Inserts the user, and its tickets. */
export async function fill<S extends Writable<Tx>>(store: S, count: number, perBatch = 1000): Promise<S> {
  await store.transact((tx) => void tx.users.insert({ id: 0, team: 'support', lastSeen: 0 }));
  await commitAll<Tx>(store, Math.ceil(count / perBatch), (tx, batch) => {
    const first = batch * perBatch;
    times(Math.min(perBatch, count - first), (i) => tx.tickets.insert(ticket(first + i)));
  });
  return store;
}

export const inMemory = (count: number) => fill(createStore(definitions), count);
export const inFolder = (dir?: string) => openStore({ ...definitions, log: newLog(dir) });

/** Writes a folder, and opens it again from a snapshot, so that its batches are no longer in memory. */
export async function reopened(write: (store: Awaited<ReturnType<typeof inFolder>>) => Promise<unknown>) {
  const dir = freshFolder();
  const first = await inFolder(dir);
  await write(first);
  await first.saveSnapshot();
  await first.close();
  return inFolder(dir);
}

export function newSqlite(): DatabaseSync {
  const db = new DatabaseSync(`${freshFolder()}/data.db`);
  db.exec('pragma synchronous = off');
  return db;
}
