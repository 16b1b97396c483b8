import * as t from 'io-ts';
import { onTestFinished, vi } from 'vitest';

import { openStore, table, type DurableStore, type Store } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { shared } from '../../../src/history/memory-budget/memory-budget-feature.js';
import { MemoryBudget } from '../../../src/history/memory-budget/memory-budget.js';
import { heap, type HeapReading } from '../../../src/platform/runtime/heap.js';
import { fastDisk } from '../logs/fast-disk.js';

/** A sixteenth of it is the memory of about ten saves. */
export const LIMIT = 1_700_000;

export const tables = { docs: table(t.strict({ id: t.number, body: t.string }), { primaryKey: 'id' }) };
export const doc = (id: number, revision: number) => ({ id, body: String(revision).padEnd(10_000) });

/** Gives new stores a budget of their own and a simulated heap, until the test ends. */
export function useSmallHeap() {
  let reading: HeapReading = { used: 0 };
  const usual = { ...shared };
  Object.assign(shared, { budget: new MemoryBudget(), stepBytes: 1 });
  const limit = vi.spyOn(heap, 'limit', 'get').mockReturnValue(LIMIT);
  const read = vi.spyOn(heap, 'read').mockImplementation(() => reading);
  const room = vi.spyOn(heap, 'hasRoomFor').mockImplementation(() => reading.used < LIMIT);
  const collect = vi.spyOn(heap, 'collect').mockReturnValue();
  onTestFinished(() => {
    collect.mockRestore();
    Object.assign(shared, usual);
    limit.mockRestore();
    read.mockRestore();
    room.mockRestore();
  });
  return {
    /** The full collections that memoir forces. */
    collect,
    fill: () => void (reading = { used: 0.8 * LIMIT, nearlyFull: { live: 0.8 * LIMIT } }),
    /** Leaves no room for a read of the past. */
    exhaust: () => void (reading = { used: LIMIT, nearlyFull: { live: LIMIT } }),
    free: () => void (reading = { used: 0 }),
  };
}

export async function openDocs(dir: string, options = {}) {
  const store = await openStore({ tables, log: fileLog({ dir, host: { disk: fastDisk } }), ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Each save has its offset as its revision. @param ids the number of rows that are saved in turn */
export async function save(store: Store<typeof tables> | DurableStore<typeof tables>, times: number, ids = 1) {
  for (let i = 0; i < times; i++)
    await (store as DurableStore<typeof tables>).transact((tx) => tx.docs.put(doc(i % ids, store.head + 1)));
}
