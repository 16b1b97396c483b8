import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

const tables = { items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } }) };

/** A store that retains ten batches, and a view that was open while a row was updated many times. */
function storeWithPinnedHistory(updates: number) {
  const store = createStore({ tables, keep: { batches: 10 }, pinnedBytesMax: Infinity });
  store.transact((tx) => tx.items.put({ id: 'a', n: 0 }));
  const view = store.asOf(store.head);
  for (let n = 1; n <= updates; n++) store.transact((tx) => tx.items.put({ id: 'a', n }));
  return { store, view };
}

describe('history pinned by a view', () => {
  it('is removed in slices by the transactions after the view is closed', () => {
    const { store, view } = storeWithPinnedHistory(10_000);
    const past = () => store.stats().tables.items.past;
    expect(past()).toBe(10_000);
    expect(view.items.get('a')?.n).toBe(0);
    view.close();
    expect(past()).toBe(10_000);
    const remaining: number[] = [];
    for (let n = 0; n < 4; n++) {
      store.transact((tx) => tx.items.put({ id: 'a', n: -n }));
      remaining.push(past());
    }
    // A slice removes 4,096 versions. Ten batches are retained, and the row before the oldest of them.
    expect(remaining).toEqual([10_001 - 4096, 10_002 - 2 * 4096, 10, 10]);
    store.check();
  });

  it('is removed together with its batches after the view is closed', () => {
    const { store, view } = storeWithPinnedHistory(5_000);
    const { retainedFrom: floor } = store;
    expect(floor).toBe(5_001 - 10 + 1);
    view.close();
    store.transact((tx) => tx.items.put({ id: 'a', n: -1 }));
    store.transact((tx) => tx.items.put({ id: 'a', n: -2 }));
    expect(store.retainedFrom).toBe(5_003 - 10 + 1);
    expect(store.asOf(store.retainedFrom - 1).items.get('a')?.n).toBe(5_003 - 10 - 1);
    store.check();
  });

  it('is removed by an idle store after the view is closed', async () => {
    const { store, view } = storeWithPinnedHistory(20_000);
    view.close();
    expect(store.stats().tables.items.past).toBe(20_000);
    await expect.poll(() => store.stats().tables.items.past).toBe(10);
    store.check();
  });

  it('is removed together with its batches after a follower that pinned it ends', async () => {
    const store = createStore({ tables, keep: { batches: 10 }, pinnedBytesMax: Infinity });
    const follower = store.follow({ from: 1, hold: true })[Symbol.asyncIterator]();
    for (let n = 1; n <= 20_000; n++) store.transact((tx) => tx.items.put({ id: 'a', n }));
    await follower.next();
    expect(store.retainedFrom).toBeLessThan(3);
    await follower.return?.();
    await expect.poll(() => [store.retainedFrom, store.stats().tables.items.past]).toEqual([19_991, 10]);
    store.check();
  });

  it('is removed in slices by compact', async () => {
    const store = createStore({ tables, keep: 'all' });
    for (let n = 1; n <= 20_000; n++) store.transact((tx) => tx.items.put({ id: 'a', n }));
    store.compact(store.head);
    expect(store.stats().log.batches).toBe(20_000 - 4096);
    await expect.poll(() => [store.stats().log.batches, store.stats().tables.items.past]).toEqual([1, 1]);
    store.check();
  });
});
