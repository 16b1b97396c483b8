import * as t from 'io-ts';

import type { SyncStore } from '../../../src/store/types/writable-store.js';
import { createStore, table, type DurableStore } from '../../../src/entries/index.js';

export const crashTables = {
  items: table(t.strict({ id: t.string, n: t.Int, tags: t.array(t.string) }), {
    primaryKey: 'id',
    indexes: { byN: { on: ['n'], unique: true }, byTag: { each: 'tags' } },
  }),
};
type Tables = typeof crashTables;

/** The body of transaction `n`. It depends only on `n`, so that the expected state can be computed. */
function body(n: number): Parameters<DurableStore<Tables>['transact']>[0] {
  return (tx) => {
    tx.items.put({ id: `i${n % 37}`, n, tags: [`t${n % 5}`, 'all'] });
    if (n % 4 === 0) tx.items.delete(`i${(n + 11) % 37}`);
    if (n % 6 === 0) tx.nextId('sixth');
    return undefined;
  };
}

const optionsOf = (n: number): { readonly id: string; readonly meta: { readonly n: number } } => ({
  id: `n${n}`,
  meta: { n },
});

export async function submit(store: DurableStore<Tables> | SyncStore<Tables>, n: number): Promise<void> {
  await (store as DurableStore<Tables>).transact(body(n), optionsOf(n));
}

/** Computes the expected states, by running the same transactions in a store in memory. */
export class ExpectedStates {
  readonly #store = createStore({ tables: crashTables, stateHash: true });

  after(count: number): { readonly rows: readonly unknown[]; readonly stateHash: string } {
    for (let n = this.#store.head + 1; n <= count; n++) this.#store.transact(body(n) as never, optionsOf(n));
    using view = this.#store.asOf(count);
    return { rows: [...view.items.scan()], stateHash: this.#store.stateHash(count) };
  }
}
