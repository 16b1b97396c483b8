// A store in which ten rows change in turn, so that the expected state at each offset is known.
import * as t from 'io-ts';
import { vi } from 'vitest';

import {
  createStore,
  MemoirError,
  table,
  type HistoryOptions,
  type Store,
  type StoreOptions,
  type View,
} from '../../../src/entries/index.js';
import { EncodedLog } from '../../../src/snapshots/encoding/encoded-log.js';
import { idle } from '../async/background-work.js';

export const Item = t.intersection([t.strict({ id: t.string, n: t.number }), t.partial({ note: t.string })]);
export const tables = {
  items: table(Item, { primaryKey: 'id', indexes: { byN: ['n'], odd: { by: ({ n }) => [n % 2] } } }),
  counts: table(t.strict({ id: t.string, n: t.bigint }), { primaryKey: 'id' }),
};
export type Items = Store<typeof tables>;

/** Batches are 10 ms apart. */
export function open(history: HistoryOptions, more: Partial<StoreOptions<typeof tables>> = {}): Items {
  let now = 0;
  return createStore({ tables, history, lineage: 'here', clock: () => (now += 10), ...more });
}

/** Appends batches. Each sets `n` of one of ten rows to its offset. */
export function fill(store: Items, count: number): void {
  for (let i = 0; i < count; i++) {
    const n = store.head + 1;
    store.transact((tx) => tx.items.put({ id: `i${n % 10}`, n }));
  }
}

export async function filled(history: HistoryOptions, more?: Partial<StoreOptions<typeof tables>>, count = 100) {
  const store = open(history, more);
  for (let done = 0; done < count; done += 10) {
    fill(store, 10);
    await idle();
  }
  return store;
}

/** The expected numbers at an offset, after `fill`. */
export function wanted(offset: number): number[] {
  return Array.from({ length: Math.min(10, offset) }, (_, i) => offset - i).toSorted((a, b) => a - b);
}

export const numbers = (db: View<typeof tables>): number[] => [...db.items.scan('byN')].map(({ n }) => n);

/** The code of the error that a call throws. */
export function refused(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    return error instanceof MemoirError ? error.code : error;
  }
  return undefined;
}

/** The number of batches that a call reads from the log. */
export function batchesRead(act: () => unknown): number {
  const find = vi.spyOn(EncodedLog.prototype, 'find');
  act();
  const { length } = find.mock.calls;
  find.mockRestore();
  return length;
}
