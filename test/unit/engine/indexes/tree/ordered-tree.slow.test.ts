import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { checkTree, treeEntries } from '../../../../../src/engine/consistency/check-tree.js';
import { createStore, table } from '../../../../../src/entries/index.js';
import { encodePrefix } from '../../../../../src/engine/indexes/tree/key-prefix.js';
import { OrderedTree } from '../../../../../src/engine/indexes/tree/ordered-tree.js';

const Item = t.strict({ id: t.string, n: t.number });
const tables = { items: table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } }) };

describe('new entries of an index', () => {
  it('are sorted in idle time if many transactions have added them', async () => {
    const catchUp = vi.spyOn(OrderedTree.prototype, 'catchUp');
    const store = createStore({ tables });
    const insert = (from: number, to: number) =>
      store.transact((tx) => {
        for (let n = from; n < to; n++) tx.items.insert({ id: `i${n}`, n: (n * 7919) % 20_000 });
      });
    insert(0, 17_000);
    for (let n = 17_000; n < 20_000; n += 100) insert(n, n + 100);
    expect(catchUp).not.toHaveBeenCalled();
    // Stores of earlier tests in this process may still be catching up, too.
    const own = () => [...new Set(catchUp.mock.contexts as OrderedTree[])].filter(({ size }) => size === 20_000);
    const behind = () => own().map(({ isBehind }) => isBehind);
    await expect.poll(behind).toEqual([false, false]);
    catchUp.mockRestore();
    expect([...store.now().items.scan('byN')].map(({ n }) => n)).toEqual(Array.from({ length: 20_000 }, (_, n) => n));
    store.check();
  });

  it.each(['commits', 'rolls back', 'reads the index halfway'])(
    'are complete after a large transaction that %s',
    (how) => {
      const items = table(Item, {
        primaryKey: 'id',
        indexes: {
          byN: ['n'],
          byText: { by: ({ id }) => [`text ${id}`], unique: true },
          odd: { on: ['n'], where: ({ n }) => n % 2 === 1 },
        },
      });
      const store = createStore({ tables: { items } });
      const expected = new Map<string, number>();
      store.transact((tx) => {
        for (let n = 0; n < 300; n++) tx.items.insert({ id: `old${n}`, n: (n * 7919) % 5000 });
      });
      for (const { id, n } of store.now().items.scan()) expected.set(id, n);
      const before = store.asOf(store.head);
      const change = () =>
        store.transact((tx) => {
          const own = new Map(expected);
          for (let n = 0; n < 12_000; n++) {
            own.set(tx.items.insert({ id: `i${(n * 7919) % 12_007}`, n: n % 5000 }).id, n % 5000);
            if (how === 'reads the index halfway' && n === 7000) expect(tx.items.first('byN')?.n).toBe(0);
            if (n % 5 === 0) own.set(tx.items.update(`old${n % 300}`, { n }).id, n);
            if (n % 7 !== 0) continue;
            const id = `i${(n * 7919) % 12_007}`;
            tx.items.delete(id);
            own.delete(id);
          }
          if (how === 'rolls back') throw new Error('no');
          expected.clear();
          for (const [id, n] of own) expected.set(id, n);
        });
      if (how === 'rolls back') expect(change).toThrow('no');
      else change();
      const idsByN = [...expected].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1)).map(([id]) => id);
      expect([...store.now().items.scan('byN')].map(({ id }) => id)).toEqual(idsByN);
      expect([...store.now().items.scan()].map(({ id }) => id)).toEqual([...expected.keys()].sort());
      expect([...before.items.scan('byN')]).toHaveLength(300);
      before.close();
      store.check();
    },
  );

  it('stay unsorted after a transaction that runs near the stack limit', () => {
    const store = createStore({ tables });
    const insert = (from: number, to: number) =>
      store.transact((tx) => {
        for (let n = from; n < to; n++) tx.items.insert({ id: `i${n}`, n: (n * 7919) % 20_000 });
      });
    insert(0, 10_000);
    expect(store.now().items.count('byN', { lt: [10] })).toBe(5);
    insert(10_000, 19_990);
    // Tries from the end of the stack upwards, until a transaction succeeds.
    const insertDeep = () => {
      try {
        insertDeep();
      } catch {
        insert(19_990, 20_000);
      }
    };
    insertDeep();
    expect(store.now().items.size).toBe(20_000);
    store.check();
  });
});

describe('a run of entries', () => {
  it('is inserted with few comparisons of keys if all keys have a long common beginning', () => {
    const keys = Array.from({ length: 10_100 }, (_, i) => [`${'x'.repeat(100)}${(i * 7919) % 11_003}`]);
    let read = 0;
    const tree = new OrderedTree({
      fullKey: (ref) => {
        read++;
        return keys[ref]!;
      },
      encodePrefix: (ref, skip, into) => encodePrefix(keys[ref]!, false, 0, into, skip),
    });
    for (let ref = 0; ref < 10_000; ref++) tree.insert(ref, 1);
    expect(Array.from(treeEntries(tree))).toHaveLength(10_000);
    read = 0;
    for (let ref = 10_000; ref < 10_100; ref++) tree.insert(ref, 2);
    tree.flush(1);
    // The leaves are sorted when they are read.
    expect(Array.from(treeEntries(tree))).toHaveLength(10_100);
    expect(read / 100).toBeLessThan(50);
    checkTree(tree);
  });
});
