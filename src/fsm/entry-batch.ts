import type { Batch, Meta, Tables } from '../core/facade.js';
import { internalsOf, STORED_LAST_BATCH, type Store } from '../store/facade.js';

/** Like `store.lastBatch()`, but without copying the batch's changes. */
export function lastBatchOf(store: Store<Tables>): Batch<Tables> | undefined {
  return internalsOf(store)[STORED_LAST_BATCH]!() as Batch<Tables> | undefined;
}

/** Sorts the keys as decoding does, so that `meta` is the same on a node that has loaded it from bytes. */
export function sortedMeta(meta: Meta): Meta {
  return Object.fromEntries(Object.entries(meta).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The id of an entry's batch. */
export function idOf(index: number): string {
  return String(index);
}
