import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { filled } from '../../../support/stores/history-window.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const routes = table(t.strict({ host: t.string, path: t.string }), { primaryKey: ['host', 'path'] });
const tables = { items, routes };

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, lineage: 'here', ...options });
  return { store, put: (id: string, n: number) => store.transact((tx) => tx.items.put({ id, n })).offset };
}

describe('store.diff', () => {
  it('compares only the named tables, and refuses an unknown one', async () => {
    const { store, put } = open();
    put('a', 1);
    store.transact((tx) => tx.routes.insert({ host: 'h', path: '/' }));
    expect(store.diff(0, 2, { tables: ['routes'] })).toMatchObject([{ table: 'routes' }]);
    expect(await store.diff(2, 0, { tables: ['items'], signal: new AbortController().signal })).toMatchObject([
      { table: 'items', kind: 'delete' },
    ]);
    for (const names of [['item'], 'items'])
      expect(errorOf(() => store.diff(0, 2, { tables: names as never })).code).toBe('OptionInvalid');
  });

  it('returns the net changes between two states, in both directions', () => {
    const { store, put } = open();
    put('a', 1); // offset 1
    put('b', 1); // 2
    put('a', 2); // 3
    store.transact((tx) => [tx.items.delete('b'), tx.routes.insert({ host: 'h', path: '/' })]); // 4
    put('c', 1); // 5
    store.transact((tx) => tx.items.delete('c')); // 6
    const changes = (from: number, to: number) =>
      store.diff(from, to).map(({ table: name, key, kind, before, after }) => {
        expect([before === undefined, after === undefined]).toEqual([kind === 'insert', kind === 'delete']);
        return `${kind} ${name} ${String(key)}`;
      });
    expect(changes(0, 6)).toEqual(['insert items a', 'insert routes h,/']);
    expect(changes(6, 0)).toEqual(['delete routes h,/', 'delete items a']);
    expect(changes(1, 4)).toEqual(['update items a', 'insert routes h,/']);
    expect(changes(2, 4)).toEqual(['update items a', 'delete items b', 'insert routes h,/']);
    expect(changes(4, 2)).toEqual(['delete routes h,/', 'insert items b', 'update items a']);
    expect([changes(4, 6), changes(3, 3)]).toEqual([[], []]);
    expect([changes(0, 3), changes(3, 0)]).toEqual([
      ['insert items b', 'insert items a'],
      ['delete items a', 'delete items b'],
    ]);
    expect(store.diff(3, 1)).toMatchObject([
      { kind: 'update', before: { n: 2 }, after: { n: 1 } },
      { kind: 'delete', key: 'b' },
    ]);
  });

  it('accepts offsets from the one before the oldest batch to the head', () => {
    const { store, put } = open({ keep: { batches: 2 } });
    for (let n = 1; n <= 5; n++) put('a', n);
    expect(store.diff(3, 5)).toMatchObject([{ before: { n: 3 }, after: { n: 5 } }]);
    expect(errorOf(() => store.diff(2, 5))).toMatchObject({ code: 'OffsetCompacted', floor: 4 });
    expect(errorOf(() => store.diff(5, 2))).toMatchObject({ code: 'OffsetCompacted', floor: 4 });
    expect(errorOf(() => store.diff(3, 6)).code).toBe('OffsetInFuture');
    expect(errorOf(() => store.diff({ lineage: 'there', offset: 4 }, 5)).code).toBe('LineageChanged');
  });

  it('covers states older than history.batches', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    expect(store.diff(10, 12)).toMatchObject([
      { key: 'i1', before: { n: 1 }, after: { n: 11 } },
      { key: 'i2', before: { n: 2 }, after: { n: 12 } },
    ]);
    expect(store.diff(12, 10)).toMatchObject([{ key: 'i2' }, { key: 'i1', before: { n: 11 }, after: { n: 1 } }]);
  });
});
