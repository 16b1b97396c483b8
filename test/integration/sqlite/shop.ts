import * as z from 'zod';

import { event, openStore, table, type DurableStore } from '../../../src/entries/index.js';
import type { SharedLogPlan } from '../../../src/entries/log-shared.js';

const Joined = z.object({ id: z.string(), email: z.string() });
const User = Joined.extend({ note: z.string() });
const tables = { users: table(User, { primaryKey: 'id' }) };
const events = { Joined: event(Joined, { personal: { table: 'users', key: 'id', fields: { email: 'erased' } } }) };

export type Shop = DurableStore<typeof tables, typeof events>;

export function openShop(
  log: SharedLogPlan,
  options: { readonly onError?: (error: unknown) => void } = {},
): Promise<Shop> {
  return openStore({ environment: 'test', tables, events, log, ...options });
}

export function addUser(store: Shop, id: string, note = '') {
  const email = `${id}@example.org`;
  return store.transact((tx) => {
    tx.users.put({ id, email, note });
    tx.emit('Joined', { id, email });
  });
}

/** The program that the tests kill: adds users, and prints each id when it is acknowledged. */
export async function runWriter(sqliteLog: (file: string, options: object) => SharedLogPlan): Promise<void> {
  const [file, prefix] = process.argv.slice(2);
  const store = await openShop(sqliteLog(file!, { snapshotEvery: { batches: 20 } }));
  const write = async (lane: string): Promise<never> => {
    for (let i = 0; ; i++) {
      const id = `${prefix}-${lane}-${i}`;
      await addUser(store, id, 'x'.repeat((i % 5) * 3000));
      console.log(id);
    }
  };
  await Promise.all(['a', 'b', 'c'].map(write));
}
