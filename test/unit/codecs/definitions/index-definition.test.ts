import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type Range } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

describe('a missing value', () => {
  const Item = t.intersection([t.strict({ id: t.string }), t.exact(t.partial({ x: t.union([t.string, t.null]) }))]);
  const optional = table(Item, {
    primaryKey: 'id',
    indexes: {
      present: { on: ['x'], sparse: true },
      notNull: { on: ['x'], sparse: 'null' },
      computed: { by: ({ x }) => (x === undefined ? undefined : [x]), sparse: true },
    },
  });

  it('is not in a sparse index, unlike null and the empty string', () => {
    const store = createStore({ tables: { optional } });
    store.transact((tx) => {
      tx.optional.insert({ id: 'absent' });
      tx.optional.insert({ id: 'undefined', x: undefined } as { id: string });
      for (const [id, x] of [
        ['null', null],
        ['empty', ''],
        ['a', 'a'],
      ] as const)
        tx.optional.insert({ id, x });
    });
    const db = store.now();
    const ids = (index: 'present' | 'notNull' | 'computed', range: Range<readonly [string | null]> = {}) =>
      Array.from(db.optional.scan(index, range), ({ id }) => id).join(' ');
    expect([ids('present'), ids('computed'), ids('notNull')]).toEqual(['null empty a', 'null empty a', 'empty a']);
    expect([
      ids('present', { prefix: [null] }),
      ids('present', { gt: [null] }),
      ids('present', { startsWith: [''] }),
      ids('present', { lt: [''] }),
    ]).toEqual(['null', 'empty a', 'empty a', 'null']);
    expect(Object.keys(db.optional.getOrThrow('undefined'))).toEqual(['id']);
    store.transact((tx) => [
      tx.optional.update('a', (row) => ({ ...row, x: undefined as never })),
      tx.optional.update('absent', { x: 'z' }),
      tx.optional.update('null', { x: '' }),
    ]);
    expect(Array.from(store.now().optional.scan('present'), ({ id }) => id)).toEqual(['empty', 'null', 'absent']);
    store.check();
  });

  it('is rejected by an index that is not sparse', () => {
    const required = table(Item, { primaryKey: 'id', indexes: { byX: ['x'] } });
    const store = createStore({ tables: { required } });
    const error = errorOf(() => store.transact((tx) => tx.required.insert({ id: 'a' })));
    expect(error).toMatchObject({ code: 'MissingValue', table: 'required', index: 'byX', path: 'x' });
    expect(error.message).toContain('sparse');
  });
});

describe('the result of an index function', () => {
  it.each<[string, unknown]>([
    ['a number', 5],
    ['a string', 'ab'],
    ['null', null],
    ['an object', {}],
    ['a set', new Set(['x'])],
    ['an empty array', []],
    ['a nested array', [['x']]],
    ['an array with NaN', [NaN]],
    ['an array with an unpaired surrogate', ['\ud800']],
    ['an array with a function', [() => 1]],
    ['a promise', Promise.resolve(['x'])],
  ])('is rejected if it is %s', (_, key) => {
    let isInvalid = false;
    const by = () => (isInvalid ? (key as [string]) : (['valid'] as [string]));
    const items = table(t.strict({ id: t.string }), { primaryKey: 'id', indexes: { computed: { by } } });
    const store = createStore({ tables: { items } });
    store.transact((tx) => tx.items.insert({ id: 'a' }));
    isInvalid = true;
    expect(errorOf(() => store.transact((tx) => tx.items.insert({ id: 'b' })))).toMatchObject({
      code: 'KeyInvalid',
      table: 'items',
      index: 'computed',
    });
    isInvalid = false;
    expect([store.head, store.now().items.size]).toEqual([1, 1]);
    store.check();
  });
});
