import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/index.js';
import { hashKey } from '../../../../src/projections/indexes/key-hash.js';

/** Two ids with the same hash. */
function collidingIds(): readonly [string, string] {
  const byHash = new Map<number, string>();
  for (let i = 0; ; i++) {
    const other = byHash.get(hashKey([`id${i}`]));
    if (other !== undefined) return [other, `id${i}`];
    byHash.set(hashKey([`id${i}`]), `id${i}`);
  }
}

describe('rows whose keys have the same hash', () => {
  const [a, b] = collidingIds();
  const createItems = () => {
    const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
    return createStore({ tables: { items } });
  };

  it('are updated and deleted separately', () => {
    const store = createItems();
    store.transact((tx) => [a, b].forEach((id) => tx.items.insert({ id, n: 0 })));
    store.transact((tx) => tx.items.update(a, { n: 1 }));
    store.transact((tx) => tx.items.update(b, { n: 2 }));
    expect(store.now().items.get(a)).toEqual({ id: a, n: 1 });
    expect(store.now().items.get(b)).toEqual({ id: b, n: 2 });
    store.transact((tx) => tx.items.delete(b));
    expect([...store.now().items.scan()]).toEqual([{ id: a, n: 1 }]);
    store.check();
  });

  it('are not taken for each other if one is missing', () => {
    const store = createItems();
    store.transact((tx) => tx.items.insert({ id: a, n: 0 }));
    expect(store.transact((tx) => tx.items.delete(b)).result).toBe(false);
    expect(() => store.transact((tx) => tx.items.update(b, { n: 1 }))).toThrow('has no row with');
    expect([...store.now().items.scan()]).toEqual([{ id: a, n: 0 }]);
  });
});
