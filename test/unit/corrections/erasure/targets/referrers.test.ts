import * as t from 'io-ts';
import { createStore, table, type Table } from 'memoir';
import { describe, expect, it } from 'vitest';
import { eraseAsAdvised, refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const users = table(t.strict({ id: t.Int }), { primaryKey: 'id' });
const referring = (to: () => Table, onDelete: 'cascade' | 'setNull' | 'restrict') =>
  table(t.strict({ id: t.Int, to: t.union([t.Int, t.null]) }), {
    primaryKey: 'id',
    references: { to: { fields: ['to'], to: to as () => typeof users, onDelete: onDelete as 'cascade' } },
  });
const orders = referring(() => users, 'cascade');
const lines = referring(() => orders, 'cascade');
const notes = referring(() => users, 'setNull');
const invoices = referring(() => users, 'restrict');
const user = { table: 'users', key: 1 } as const;

type Name = 'orders' | 'lines' | 'notes' | 'invoices';

/** Each write is a batch, from offset 2 on. Without a target, it deletes. */
function create(...writes: readonly (readonly [table: Name | 'users', id: number, to?: number])[]) {
  const store = createStore({ tables: { users, orders, lines, notes, invoices } });
  store.transact((tx) => [1, 2].map((id) => tx.users.insert({ id })));
  for (const [name, id, to] of writes)
    store.transact((tx) => (to === undefined ? tx[name].delete(id) : tx[name as Name].put({ id, to })));
  const targets = (name: Name, id: number) =>
    Array.from({ length: writes.length }, (_, i) => store.asOf(i + 2)[name].get(id)?.to);
  return { store, targets };
}

describe('rows that have referred to an erased one', () => {
  it('are erased if they were deleted with it or before it, with those that refer to them', async () => {
    const { store } = create(
      ['orders', 1, 1],
      ['orders', 2, 1],
      ['lines', 1, 1],
      ['lines', 2, 2],
      ['lines', 1],
      ['orders', 1],
      ['users', 1],
    );
    expect((await store.erase(user)).kept).toEqual([]);
    for (let offset = 2; offset <= store.head; offset++) expect(store.batch(offset).changes).toEqual([]);
  });

  it("are erased without affecting other people's rows that had the same key earlier or later", async () => {
    const { store, targets } = create(
      ['orders', 1, 2],
      ['lines', 1, 1],
      ['orders', 1],
      ['orders', 1, 1],
      ['orders', 1],
      ['orders', 1, 2],
    );
    await eraseAsAdvised(store, user);
    expect(targets('orders', 1)).toEqual([2, 2, undefined, undefined, undefined, 2]);
    expect(store.asOf(3).lines.get(1)).toEqual({ id: 1, to: 1 });
  });

  it('get null only in the versions that refer to it', async () => {
    const { store, targets } = create(['notes', 1, 2], ['notes', 1, 1], ['notes', 2, 1], ['notes', 2, 2]);
    await eraseAsAdvised(store, user);
    expect(targets('notes', 1)).toEqual([2, null, null, null]);
    expect(targets('notes', 2)).toEqual([undefined, undefined, null, 2]);
  });

  it('must be named if they stay', async () => {
    const { store } = create(['invoices', 1, 1], ['invoices', 1], ['orders', 1, 1], ['orders', 1, 2]);
    expect(await refusedPlaces(store.erase(user))).toEqual({ invoices: 'keep', orders: 'keep' });
  });

  it('are erased if they are inserted and deleted while the erasure is prepared', async () => {
    const { store } = create();
    const erasing = eraseAsAdvised(store, user);
    for (let turns = 0; turns < 4; turns++) await Promise.resolve();
    store.transact((tx) => tx.orders.insert({ id: 1, to: 1 }));
    store.transact((tx) => tx.orders.delete(1));
    await erasing;
    expect(store.history('orders', 1)).toEqual([]);
  });

  it('are erased along a chain of references of any length', async () => {
    const replies: ReturnType<typeof referring> = referring(() => replies, 'cascade');
    const store = createStore({ tables: { replies } });
    store.transact((tx) => {
      for (let id = 0; id < 1200; id++) tx.replies.insert({ id, to: id === 0 ? null : id - 1 });
    });
    store.transact((tx) => tx.replies.delete(1));
    await eraseAsAdvised(store, { table: 'replies', key: 1 });
    expect(store.asOf(1).replies.size).toBe(1);
  });
});
