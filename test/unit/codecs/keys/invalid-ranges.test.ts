import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, a: t.string, n: t.number }), {
  primaryKey: 'id',
  indexes: { fields: ['a', 'n'], unique: { on: ['a'], unique: true }, computed: { by: ({ a, n }) => [a, n] } },
});
const pairs = table(t.strict({ a: t.string, n: t.number }), { primaryKey: ['a', 'n'] });

function open() {
  const store = createStore({ tables: { items, pairs } });
  store.transact((tx) => [tx.items.insert({ id: 'a', a: 'x', n: 1 }), tx.pairs.insert({ a: 'x', n: 1 })]);
  return store;
}
/** A view as untyped code sees it. */
type UntypedView = { readonly items: { find(...args: unknown[]): unknown } };

describe('an invalid range', () => {
  const ranges: [string, unknown, string?][] = [
    ['null', null],
    ['a number', 5],
    ['an array', [['x']]],
    ['a function', () => ({})],
    ['true', true],
    ['with a misspelt option', { prefx: ['x'] }],
    ['with an option named like a member of Object.prototype', { toString: ['x'] }],
    ['with a page token', { after: { lineage: 'here', offset: 1, key: '' } }],
    ['with gt and gte', { gt: ['x'], gte: ['x'] }],
    ['with lt and lte', { lt: ['x'], lte: ['x'] }],
    ['with a prefix that is a string', { prefix: 'x' }],
    ['with a prefix that is null', { prefix: null }],
    ['with a prefix that is an array-like object', { prefix: { 0: 'x', length: 1 } }],
    ['with a hole in the prefix', { prefix: Object.assign([], { length: 1 }) }, 'KeyInvalid'],
    ['with undefined in the prefix', { prefix: [undefined] }, 'KeyInvalid'],
    ['with NaN in a bound', { gte: ['x', NaN] }, 'KeyInvalid'],
    ['with an object in a bound', { lt: [{}] }, 'KeyInvalid'],
    ['with an unpaired surrogate in startsWith', { startsWith: ['\ud83d'] }, 'KeyInvalid'],
    ['with an empty startsWith', { startsWith: [] }],
    ['with startsWith that ends in a number', { startsWith: ['x', 1] }],
    ['with a negative limit', { limit: -1 }],
    ['with a fractional limit', { limit: 0.5 }],
    ['with limit NaN', { limit: NaN }],
    ['with a limit that is a string', { limit: '5' }],
    ['with a limit that is null', { limit: null }],
    ['with reverse that is a number', { reverse: 1 }],
  ];
  it.each(ranges)('is rejected by every method, and deletes nothing: %s', (_, invalid, code = 'RangeInvalid') => {
    const store = open();
    const db = store.now();
    const range = invalid as never;
    const calls: (() => unknown)[] = [
      () => db.pairs.scan(range),
      () => db.pairs.count(range),
      () => db.pairs.first(range),
      () => db.pairs.last(range),
      () => db.items.scan('fields', range),
      () => db.items.count('computed', range),
      () => store.transact((tx) => tx.pairs.deleteRange(range)),
      () => store.transact((tx) => tx.items.deleteRange('fields', range)),
    ];
    for (const call of calls) {
      const error = errorOf(call);
      expect([error.code, error.table], String(call)).toEqual([code, expect.stringMatching('items|pairs')]);
    }
    expect([store.head, store.now().items.size, store.now().pairs.size]).toEqual([1, 1, 1]);
    store.check();
  });

  it('is one with more parts than the key, if the index has keys of fixed length', () => {
    const db = open().now();
    expect(errorOf(() => db.items.scan('fields', { prefix: ['x', 1, 2] as never }))).toMatchObject({
      code: 'RangeInvalid',
      table: 'items',
      index: 'fields',
    });
    expect(errorOf(() => db.pairs.scan({ lte: ['x', 1, 2] as never })).code).toBe('RangeInvalid');
    expect(errorOf(() => db.items.scan({ gt: ['a', 'b'] as never })).code).toBe('RangeInvalid');
  });
});

describe('an unknown index', () => {
  it.each(['nothing', '', 'toString', '__proto__', 'constructor', 'id', 'a'])(
    'is rejected by every method, with the names of the existing ones: "%s"',
    (name) => {
      const store = open();
      const index = name as 'fields';
      const calls = [
        () => store.now().items.scan(index),
        () => store.now().items.first(index),
        () => store.now().items.page(index, { limit: 1 }),
        () => (store.now() as unknown as UntypedView).items.find(name, 'x'),
        () => store.transact((tx) => tx.items.deleteRange(index)),
      ];
      for (const call of calls) {
        const error = errorOf(call);
        expect([error.code, error.table], String(call)).toEqual(['RangeInvalid', 'items']);
        expect(error.message).toContain('fields, unique, computed');
      }
      expect(store.now().items.size).toBe(1);
    },
  );
});

describe('find', () => {
  it('rejects an index that is not unique, and a key with missing or extra parts', () => {
    const db = open().now();
    expect(errorOf(() => (db as unknown as UntypedView).items.find('fields', 'x', 1)).code).toBe('RangeInvalid');
    for (const key of [[], ['x', 'y']])
      expect(errorOf(() => db.items.find('unique', ...(key as [string]))).code).toBe('KeyInvalid');
  });
});
