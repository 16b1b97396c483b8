import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

describe('a transaction that is rolled back', () => {
  it('leaves no memory behind, even after hundreds of thousands of writes', () => {
    const Item = t.strict({ id: t.string, n: t.number });
    const tables = { items: table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } }) };
    const store = createStore({ tables });
    const ids = Array.from({ length: 80_000 }, (_, n) => `i${n}`);
    store.transact((tx) => ids.forEach((id, n) => tx.items.insert({ id, n })));
    // Reads the indexes, whose entries are deferred until then.
    store.check();
    const before = store.stats().tables.items;
    const rows = store.read((db) => [...db.items.scan()]);
    const abort = (): unknown =>
      store.transact((tx) => {
        for (const [n, id] of ids.entries()) {
          tx.items.put({ id, n: -n - 1 });
          tx.items.insert({ id: `new ${id}`, n });
          tx.items.put({ id, n: -n - 2 });
          tx.items.delete(id);
        }
        throw new RangeError('abort');
      });
    expect(abort).toThrow(RangeError);
    store.check();
    expect(store.read((db) => [...db.items.scan()])).toEqual(rows);
    const { indexes, ...rest } = store.stats().tables.items;
    expect(rest).toMatchObject({ rows: before.rows, past: 0 });
    for (const name of ['primaryKey', 'byN'] as const) {
      expect(indexes[name]).toMatchObject({ entries: before.indexes[name].entries, past: 0 });
      expect(indexes[name].pastBytes).toBeLessThan(4096);
      expect(indexes[name].bytes).toBeLessThan(1.5 * before.indexes[name].bytes);
    }
  });

  it('restores index entries whose keys have a long common prefix', () => {
    const row = t.strict({ id: t.string, name: t.string });
    const store = createStore({ tables: { rows: table(row, { primaryKey: 'id', indexes: { byName: ['name'] } }) } });
    store.transact((tx) => {
      tx.rows.insert({ id: 'a', name: 'a long common prefix 1' });
      tx.rows.insert({ id: 'b', name: 'a long common prefix 2' });
    });
    const abort = (): unknown =>
      store.transact((tx) => {
        tx.rows.update('a', { name: 'a long common prefix 3' });
        tx.rows.update('b', { name: 'a long common prefix 4' });
        throw new RangeError('abort');
      });
    expect(abort).toThrow(RangeError);
    expect([...store.now().rows.scan('byName')].map(({ id }) => id)).toEqual(['a', 'b']);
    store.check();
  });

  it('does not forget the length of computed keys', () => {
    const row = t.strict({ id: t.string, n: t.number });
    const by = ({ n }: t.TypeOf<typeof row>) => [n, n] as const;
    const store = createStore({ tables: { rows: table(row, { primaryKey: 'id', indexes: { computed: { by } } }) } });
    const put = (id: string): unknown => store.transact((tx) => tx.rows.put({ id, n: 1 }));
    put('a');
    const abort = (): unknown =>
      store.transact((tx) => {
        tx.rows.put({ id: 'b', n: 2 });
        tx.rows.delete('a');
        throw new RangeError('abort');
      });
    expect(abort).toThrow(RangeError);
    put('c');
    expect([...store.now().rows.scan('computed')].map(({ id }) => id)).toEqual(['a', 'c']);
    store.check();
  });
});
