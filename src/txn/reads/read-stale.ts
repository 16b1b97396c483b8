/** The key of a property of `tx`. It comes from `Symbol.for`, since a command can belong to another copy of memoir. */
export const STALE_READS = Symbol.for('memoir.staleReads');

export interface StaleReads {
  /** True while `readStale` runs. */
  allowsStaleReads: boolean;
}

/**
 * Reads projections as they were before the transaction, even if it has changed their input. Otherwise, a projection
 * includes the events of the body, and reading it throws if the body has changed its `sources`. Other tables include
 * the transaction's writes, as always.
 *
 * A refused read throws `ReadAfterWrite`. A scan that was created before the first
 * write stays usable. The same holds for a read through the store, such as `store.now()`, of a table that the body of
 * `transact` has written: inside `readStale`, it gives the rows from before. A client runs no folds and does not check
 * projections. It shows such a command's writes until the server refuses it.
 *
 * @param tx the transaction, also of `transactAsync` or of a command
 * @param read reads through `tx`, and must be synchronous
 * @returns the result of `read`
 *
 * @example
 * ```ts
 * import { createStore, readStale, valueProjection } from 'memoir';
 * import * as z from 'zod';
 *
 * const events = { Viewed: z.object({}) };
 * const views = valueProjection({ name: 'views', events, value: z.int(), initial: 0, on: { Viewed: (n) => n + 1 } });
 * const store = createStore({ events, projections: [views] });
 * store.transact((tx) => {
 *   tx.emit('Viewed', {});
 *   console.log(readStale(tx, () => views.read(tx))); // 0
 * });
 * ```
 */
export function readStale<A>(tx: object, read: () => A): A {
  const state = (tx as { readonly [STALE_READS]?: StaleReads })[STALE_READS];
  if (state === undefined || state.allowsStaleReads) return read();
  state.allowsStaleReads = true;
  try {
    return read();
  } finally {
    state.allowsStaleReads = false;
  }
}
