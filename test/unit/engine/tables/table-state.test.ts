import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { hashKey, hashStringKey } from '../../../../src/engine/indexes/key-hash.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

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
    expect(store.now().items.get(b)).toBeUndefined();
  });

  it('are found in old views after one is deleted', () => {
    const store = createItems();
    store.transact((tx) => [a, b].forEach((id) => tx.items.insert({ id, n: 0 })));
    store.transact((tx) => tx.items.delete(a));
    const idsAt = (offset: number) => [a, b].map((id) => store.asOf(offset).items.get(id)?.id);
    expect([idsAt(0), idsAt(1), idsAt(2)]).toEqual([
      [undefined, undefined],
      [a, b],
      [undefined, b],
    ]);
  });
});

describe('get with a string', () => {
  const tables = {
    mixed: table(t.strict({ id: t.union([t.string, t.number]) }), { primaryKey: 'id' }),
    tuples: table(t.strict({ id: t.string }), { primaryKey: ['id'] }),
  };

  it('hashes it as a key of one part', () => {
    for (const text of ['', 'a', 'abcd', 'abcde', '😀ü']) expect(hashStringKey(text)).toBe(hashKey([text]));
  });

  it('finds no row whose key is a number, also in the slot of a deleted string', () => {
    const store = createStore({ tables, keep: { batches: 1 } });
    store.transact((tx) => tx.mixed.insert({ id: '1' }));
    store.transact((tx) => tx.mixed.delete('1'));
    for (const id of [3, 2, 1]) store.transact((tx) => tx.mixed.insert({ id }));
    expect([store.now().mixed.get('1'), store.now().mixed.get(1)]).toEqual([undefined, { id: 1 }]);
  });

  it('refuses a lone surrogate, and a string where the key is a list', () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.tuples.insert({ id: 'a' }));
    expect(errorOf(() => store.now().mixed.get('\ud800')).code).toBe('KeyInvalid');
    expect(errorOf(() => store.now().tuples.get('a' as never)).code).toBe('KeyInvalid');
  });
});
