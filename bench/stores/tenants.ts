import { z } from 'zod';

import { table } from 'memoir';
import { sessionTables } from 'memoir/server';
import { openStores, type StoreLogs } from 'memoir/stores';

const Item = z.object({ id: z.string(), parent: z.string(), title: z.string(), rank: z.number(), done: z.boolean() });
const items = () => table(Item, { primaryKey: 'id', indexes: { byParent: ['parent', 'rank'], byTitle: ['title'] } });

const FILLED = ['cards', 'boards', 'comments', 'labels'] as const;
const tables = {
  cards: items(),
  boards: items(),
  comments: items(),
  labels: items(),
  members: items(),
  lists: items(),
  files: items(),
  notes: items(),
  ...sessionTables(),
};
const events = { Reminded: z.object({}) };

interface TenantOptions {
  readonly openMax?: number;
  readonly clock?: () => number;
}

/** Only `openMax` closes stores that were used. An error in the background fails the benchmark. */
export function openTenants(logs: StoreLogs, options: TenantOptions = {}) {
  const onError = (error: unknown): void => {
    console.error(error);
    process.exitCode = 1;
  };
  const limits = { idleMs: 3_600_000, memoryBytesMax: 2 ** 32 };
  return openStores({ tables, events, logs, mode: 'production', onError, ...limits, ...options });
}

export type Tenants = Awaited<ReturnType<typeof openTenants>>;
export type Tenant = Awaited<ReturnType<Tenants['hold']>>['store'];

export function nameOf(number: number): string {
  return `t${number}`;
}

export async function insertRows(store: Tenant, rows: number, titleLength = 0): Promise<void> {
  await store.transact((tx) => {
    for (let i = 0; i < rows; i++) {
      const title = `title ${i}`.padEnd(titleLength, '.');
      tx[FILLED[i % FILLED.length]!].insert({ id: `r${i}`, parent: `p${i % 5}`, title, rank: i, done: false });
    }
  });
}

/** Adds 1 to an indexed field, which so counts the writes of the store. */
export async function write(store: Tenant): Promise<void> {
  await store.transact((tx) => void tx.cards.update('r0', { rank: tx.cards.getOrThrow('r0').rank + 1 }));
}

/** Reads from each index that has rows, and returns the number of writes. */
export function read(store: Tenant): number {
  const view = store.now();
  for (const name of FILLED) {
    view[name].first('byParent');
    view[name].first('byTitle');
  }
  return view.cards.getOrThrow('r0').rank;
}

/** Calls `work` with the numbers below `count`, from several callers at once. */
export async function inParallel(count: number, callers: number, work: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const call = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: callers }, call));
}
