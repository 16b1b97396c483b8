import * as t from 'io-ts';

import { openStore, table, type DurableStore, type LogPlan, type OpenOptions } from '../../../src/entries/index.js';
import type { MemoryMedium } from '../logs/memory-byte-log.js';

// A durable store with one table, on a log in memory.

const Item = t.strict({ id: t.string, n: t.number });
const items = table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } });
export const tables = { items };
type Store = DurableStore<typeof tables>;

/** Errors reported to `onError`. A test file must check after each test that none are left. */
export const errors: unknown[] = [];

/** Without `retain`, the log retains as much as `keep`. */
export const openOn = (
  medium: MemoryMedium,
  options: Partial<OpenOptions<typeof tables>> = {},
  plan: Partial<LogPlan> = {},
) => {
  const retain = options.keep ?? plan.keep;
  const onError = (error: unknown) => errors.push(error);
  return openStore({ tables, log: medium.plan(plan), onError, ...(retain && { retain }), ...options });
};

export const put = (store: Store, id: string, n = 0, name?: string) =>
  store.transact((tx) => tx.items.put({ id, n }), name === undefined ? {} : { id: name });

/** Writes `count` batches to the same row, each in its own append. */
export async function fill(store: Store, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await put(store, 'a', store.head + 1);
}
