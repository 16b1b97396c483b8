import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

describe('a row passed to a statement', () => {
  const Item = t.strict({
    id: t.string,
    when: date,
    blob: bytes,
    list: t.array(t.string),
    map: t.record(t.string, t.number),
    data: t.unknown,
  });
  const items = table(Item, { primaryKey: 'id', indexes: { byWhen: ['when'], byElement: { each: 'list' } } });
  const pairs = table(t.strict({ a: t.string, n: t.number }), { primaryKey: ['a', 'n'] });
  const make = () => ({
    id: 'a',
    when: new Date(1),
    blob: Uint8Array.of(1),
    list: ['p'],
    map: { one: 1 },
    data: { deep: [new Date(1), Uint8Array.of(1)] },
  });

  it.each(['insert', 'put', 'update with a patch', 'update with a function'] as const)(
    'is copied, so that changing it later has no effect: %s',
    (statement) => {
      const store = createStore({ tables: { items } });
      const row = make();
      store.transact((tx) => {
        if (statement === 'insert' || statement === 'put') return tx.items[statement](row);
        tx.items.insert({ ...make(), list: [] });
        return statement === 'update with a patch' ? tx.items.update('a', row) : tx.items.update('a', () => row);
      });
      row.when.setTime(9);
      row.blob.fill(9);
      row.list.push('q');
      row.map.one = 9;
      (row.data.deep[0] as Date).setTime(9);
      (row.data.deep as unknown[]).length = 0;
      row.id = 'z';
      expect(store.now().items.get('a')).toEqual(make());
      expect(store.batch(1).changes[0]?.after).toEqual(make());
      expect(store.now().items.count('byWhen', { prefix: [new Date(1)] })).toBe(1);
      expect(store.now().items.count('byElement', { prefix: ['q'] })).toBe(0);
      store.check();
    },
  );

  it('is copied like keys, and like the bounds of a scan that has not been read yet', () => {
    const store = createStore({ tables: { items, pairs } });
    store.transact((tx) => [tx.items.insert(make()), tx.pairs.insert({ a: 'x', n: 1 })]);
    const [bound, key]: [[Date], [string, number]] = [[new Date(1)], ['x', 1]];
    const scan = store.now().items.scan('byWhen', { gte: bound });
    const batch = store.transact((tx) => tx.pairs.delete(key));
    bound[0].setTime(99);
    key[0] = 'y';
    expect([[...scan].length, batch.changes[0]?.key]).toEqual([1, ['x', 1]]);
  });
});

describe('a row returned by the store', () => {
  const Item = t.strict({
    id: t.string,
    when: date,
    blob: bytes,
    list: t.array(t.string),
    map: t.record(t.string, t.strict({ n: t.number })),
  });
  const items = table(Item, {
    primaryKey: ['id', 'when'],
    indexes: { byWhen: ['when'], unique: { by: ({ when }) => [when], unique: true } },
  });
  const make = (id: string, ms: number) => ({
    id,
    when: new Date(ms),
    blob: Uint8Array.of(1),
    list: ['p'],
    map: { one: { n: 1 } },
  });
  const filled = (options = {}) => {
    const store = createStore({ tables: { items }, ...options });
    store.transact((tx) => ['a', 'b', 'c', 'd'].map((id, i) => tx.items.insert(make(id, i))));
    return store;
  };

  it('is deeply frozen, also in a batch', () => {
    const store = filled();
    const { result } = store.transact((tx) => tx.items.put({ ...make('a', 0), list: ['q'] }));
    const [change] = store.batch(2).changes;
    const row = store.now().items.getOrThrow(['a', new Date(0)]);
    const objects = [result, row, row.list, row.map, row.map['one'], change?.before, change?.after];
    expect(objects.map((object) => Object.isFrozen(object))).toEqual(objects.map(() => true));
    expect(store.history('items', ['a', new Date(0)]).every(({ after }) => Object.isFrozen(after))).toBe(true);
  });

  // Object.freeze does not prevent Date.setTime, and the entries of 0.12 can have mutable Dates.
  it.each([false, true])(
    'corrupts no index if one of its Dates is changed (rows deleted afterwards: %s)',
    (isDeleted) => {
      const store = filled(olderRules({ readOnlyDates: false }));
      const before = store.now();
      const row = store.now().items.getOrThrow(['b', new Date(1)]);
      row.when.setTime(99);
      for (const { key } of store.batch(1).changes) key[1].setTime(98);
      // The log returns its own rows, so a replay by check() would use the changed ones.
      store.compact(store.head + 1);
      if (isDeleted) store.transact((tx) => tx.items.deleteRange());
      store.check();
      const ids = (db: typeof before) => Array.from(db.items.scan('byWhen'), ({ id }) => id).join('');
      expect(ids(before)).toBe('abcd');
      expect(before.items.get(['b', new Date(1)])?.id).toBe('b');
      store.transact((tx) => tx.items.put(make('e', 99)));
      expect(ids(store.now()).endsWith('e')).toBe(true);
      store.check();
    },
  );
});

describe('cyclic data', () => {
  interface Tree {
    readonly children: readonly Tree[];
  }
  const Tree: t.Type<Tree> = t.recursion('Tree', () => t.strict({ children: t.readonlyArray(Tree) }));
  const children: Tree[] = [];
  const cyclic: Tree = { children };
  children.push(cyclic);

  it('are refused like other invalid data, also in a union, whose codec overflows the stack', () => {
    const trees = table(t.strict({ id: t.string, tree: t.union([Tree, t.null]) }), { primaryKey: 'id' });
    const Planted = t.strict({ tree: t.union([Tree, t.null]) });
    const store = createStore({ tables: { trees }, events: { Planted } });
    const { result } = store.transact((tx) => {
      tx.trees.insert({ id: 'b', tree: null });
      return [
        errorOf(() => tx.trees.insert({ id: 'a', tree: cyclic })).code,
        errorOf(() => tx.trees.update('b', { tree: cyclic })).code,
        errorOf(() => tx.emit('Planted', { tree: cyclic })).code,
      ];
    });
    expect(result).toEqual(['RowInvalid', 'RowInvalid', 'EventInvalid']);
    expect([...store.now().trees.scan()]).toEqual([{ id: 'b', tree: null }]);
  });
});
