import * as t from 'io-ts';
import { onTestFinished } from 'vitest';

import { createStore, openStore, table, type DurableStore, type View } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { idle } from '../async/background-work.js';
import { BlockMedium } from '../logs/memory-block-store.js';
import { LedgerFolder } from './ledger.js';

// Stores with a long history of which little is in memory, beside a store that has all its states in memory.

export const tables = {
  orders: table(t.strict({ id: t.Int, customer: t.string, cents: t.Int, tags: t.array(t.string) }), {
    primaryKey: 'id',
    indexes: { byCustomer: ['customer', 'cents'], byTag: { each: 'tags' }, byHalf: { by: ({ id }) => [id % 2] } },
  }),
  customers: table(t.strict({ id: t.string, email: t.string }), {
    primaryKey: 'id',
    indexes: { byEmail: { on: ['email'], unique: true } },
  }),
};
export type Db = View<typeof tables>;
export type Shop = DurableStore<typeof tables>;

export const KINDS = ['folder', 'shared log', 'memory'] as const;
export const START = Date.UTC(2025, 0, 1);
export const HOUR = 3_600_000;

/** Batch n is dated n hours after `START`. Every tenth one changes a customer, and the others orders. */
export function write(store: Pick<Shop, 'transact' | 'head'>) {
  const n = store.head + 1;
  return store.transact((tx) => {
    if (n % 10 === 0) return void tx.customers.put({ id: `c${(n / 10) % 7}`, email: `${n}@example.com` });
    const id = (n * 7919) % 61;
    if (n % 4 === 0 && tx.orders.delete(id)) return;
    tx.orders.put({ id, customer: `c${n % 7}`, cents: n, tags: ['a', 'b', 'c'].filter((_, i) => (n >> i) % 2 === 1) });
  });
}

export async function openShop(kind: (typeof KINDS)[number], batches: number) {
  const errors: unknown[] = [];
  const time = { now: START };
  const options = { tables, clock: () => time.now, onError: (error: unknown) => void errors.push(error) };
  const small = { ...options, keep: { batches: 10 }, retain: 'all' } as const;
  const medium = new BlockMedium();
  const snapshotEvery = { batches: 150 };
  const open = {
    folder: () => openStore({ ...small, log: new LedgerFolder().plan({ snapshotEvery }) }),
    'shared log': () =>
      openStore({
        ...small,
        log: sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'shop', snapshotEvery }),
      }),
    memory: () => createStore({ ...options, keep: 'all', history: { batches: 10, checkpointEvery: 150 } }),
  };
  const store = (await open[kind]()) as Shop;
  onTestFinished(() => store.close());
  const model = createStore({ ...options, keep: 'all' });
  const fill = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) {
      time.now = START + (store.head + 1) * HOUR;
      void write(model as never);
      await write(store);
      if (left % 25 === 0) await idle();
    }
  };
  await fill(batches);
  while (store.stats().history.from < batches - 150) await idle();
  return { store, model, fill, time, errors };
}
