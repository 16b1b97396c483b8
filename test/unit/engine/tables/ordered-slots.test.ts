import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, readSnapshot, table } from '../../../../src/entries/index.js';

/** Enough for indexes to sort them by the order of their slots. */
const ROWS = 6000;

const Item = t.strict({ id: t.number, group: t.number });
const tables = { items: table(Item, { primaryKey: 'id', indexes: { byGroup: ['group'] } }) };
const itemOf = (id: number) => ({ id, group: id % 7 });
const ascending = Array.from({ length: ROWS }, (_, id) => id);

async function loadedStore() {
  const source = createStore({ tables });
  source.transact((tx) => ascending.toReversed().map((id) => tx.items.insert(itemOf(id))));
  return createStore({ tables, keep: { batches: 0 }, snapshot: await readSnapshot(await source.snapshot().toBytes()) });
}

function expectOrdered(store: Awaited<ReturnType<typeof loadedStore>>, ids: readonly number[]): void {
  const found = store.read(({ items }) => [items.scan(), items.scan('byGroup')].map((rows) => [...rows]));
  const sorted = ids.toSorted((a, b) => a - b).map(itemOf);
  expect(found).toEqual([sorted, sorted.toSorted((a, b) => a.group - b.group)]);
}

describe('the indexes of a table from a snapshot', () => {
  it('are in order', async () => {
    expectOrdered(await loadedStore(), ascending);
  });

  it('are in order after rows with lower keys were added', async () => {
    const store = await loadedStore();
    const lower = ascending.map((id) => -7 * (id + 1));
    store.transact((tx) => lower.map((id) => tx.items.insert({ id, group: 0 })));
    const ids = store.read(({ items }) => Array.from(items.scan('byGroup', { prefix: [0] }), ({ id }) => id));
    expect(ids).toEqual([...lower.toReversed(), ...ascending.filter((id) => id % 7 === 0)]);
  });

  it('are in order after its slots were used again for descending keys', async () => {
    const store = await loadedStore();
    // The slot that is freed last is used first.
    store.transact((tx) => ascending.toReversed().map((id) => tx.items.delete(id)));
    while (store.stats().tables.items.past > 0) store.transact(() => undefined, { evenEmpty: true });
    const later = ascending.map((id) => 2 * ROWS - id);
    store.transact((tx) => later.map((id) => tx.items.insert(itemOf(id))));
    expectOrdered(store, later);
  });
});
