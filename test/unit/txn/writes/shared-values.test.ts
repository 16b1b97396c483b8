import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { reuseUnchanged } from '../../../../src/codecs/values/reuse-unchanged.js';
import { createStore, table } from '../../../../src/entries/index.js';

const Cart = z.object({ id: z.int(), views: z.int(), items: z.array(z.record(z.string(), z.int())) });
const many = (item: Record<string, number>) => Array.from({ length: 10 }, () => item);

describe('a new version of a row', () => {
  function cart() {
    const store = createStore({ tables: { carts: table(Cart, { primaryKey: 'id' }) } });
    store.transact((tx) => tx.carts.insert({ id: 1, views: 0, items: many({ a: 1, b: 2 }) }));
    return { store, items: () => store.read((db) => db.carts.get(1)!.items) };
  }

  it('shares the values that a patch or a put leaves equal', () => {
    const { store, items } = cart();
    const first = items();
    store.transact((tx) => tx.carts.update(1, { views: 1 }));
    expect(items()).toBe(first);
    store.transact((tx) => tx.carts.put({ id: 1, views: 2, items: many({ a: 1, b: 2 }) }));
    expect(items()).toBe(first);
  });

  it('shares a value whose keys are given in another order', () => {
    const { store, items } = cart();
    const first = items();
    store.transact((tx) => tx.carts.put({ id: 1, views: 1, items: many({ b: 2, a: 1 }) }));
    expect(items()).toBe(first);
  });
});

it('`reuseUnchanged` does not modify a frozen row', () => {
  const items = many({});
  const row = Object.freeze({ items });
  reuseUnchanged({ items: many({}) }, row);
  expect(row.items).toBe(items);
});
