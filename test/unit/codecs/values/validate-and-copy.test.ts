import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, MemoirError, table, type Transaction } from '../../../../src/entries/index.js';

// Passes every kind of JavaScript value to the fields of a table. An invalid one must throw a
// MemoirError that says what to do, and change nothing.

interface Tree {
  readonly value: string;
  readonly children: readonly Tree[];
}
const Tree: t.Type<Tree> = t.recursion('Tree', () => t.strict({ value: t.string, children: t.readonlyArray(Tree) }));
const even = {
  name: 'even',
  is: (value: unknown): value is { n: number } => (value as { n: number }).n % 2 === 0,
  decode: (value: never): unknown => value,
  encode: (value: never): unknown => value,
};
const Item = t.intersection(
  [
    t.strict({ id: t.string }),
    t.exact(
      t.partial({
        text: t.string,
        n: t.number,
        int: t.Int,
        big: t.bigint,
        when: date,
        blob: bytes,
        list: t.array(t.string),
        pair: t.tuple([t.string, t.number]),
        map: t.record(t.string, t.number),
        data: t.unknown,
        tree: Tree,
        kind: t.keyof({ a: null, b: null }),
        either: t.union([t.strict({ ok: t.string }, 'Ok'), t.strict({ error: t.number }, 'Failed')]),
        even: even as unknown as t.Type<{ n: number }>,
      }),
    ),
  ],
  'Item',
);
const items = table(Item, {
  primaryKey: 'id',
  indexes: {
    byText: { on: ['text'], sparse: true, unique: true },
    byMap: { entries: 'map', sparse: true },
    byWhen: { on: ['when'], sparse: true },
  },
});
const STORED_ROW = { id: 'a', text: 'x', map: { one: 1 }, when: new Date(5), list: ['p'] };

function open() {
  const store = createStore({ tables: { items }, rowBytesMax: 100_000 });
  store.transact((tx) => tx.items.insert(STORED_ROW));
  return store;
}
type Store = ReturnType<typeof open>;
type Tx = Transaction<{ items: typeof items }>;

/** The error of a transaction. Checks that it is helpful, and that the transaction had no effect. */
function rejection(store: Store, write: (tx: Tx) => unknown): MemoirError {
  const prototypeSize = Object.getOwnPropertyNames(Object.prototype).length;
  const received: unknown[] = [];
  const subscription = store.changes().subscribe((batch) => received.push(batch));
  let error: unknown;
  try {
    store.transact((tx) => void write(tx));
  } catch (thrown) {
    error = thrown;
  }
  subscription.unsubscribe();
  expect(error, 'the error').toBeInstanceOf(MemoirError);
  const { message } = error as MemoirError;
  expect(message).toMatch(/: |expected|give|use|has no|must/);
  expect(message.length).toBeLessThan(400);
  expect([store.head, received, [...store.now().items.scan()]]).toEqual([1, [], [STORED_ROW]]);
  expect(Object.getOwnPropertyNames(Object.prototype)).toHaveLength(prototypeSize);
  return error as MemoirError;
}

const revoked = (() => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
})();
const trap = (name: string) =>
  new Proxy(
    { id: 'z' },
    {
      [name]: () => {
        throw new Error(`error of the trap ${name}`);
      },
    },
  );
const cyclic: Record<string, unknown> = {};
Object.assign(cyclic, { one: cyclic, two: [cyclic, cyclic], three: { cyclic } });
const cyclicTree: Tree = { value: '', children: [] };
(cyclicTree.children as Tree[]).push(cyclicTree, cyclicTree);
const deep = (depth: number, wrap: (inner: unknown) => unknown): unknown => {
  let value: unknown = 1;
  for (let i = 0; i < depth; i++) value = wrap(value);
  return value;
};
class Point {
  readonly x = 1;
}

const TRAPS = ['getPrototypeOf', 'ownKeys', 'getOwnPropertyDescriptor', 'get'];

describe('a store', () => {
  it.each<[string, unknown]>([
    ['undefined', undefined],
    ['null', null],
    ['a number', 5],
    ['a string', 'a'],
    ['an array', [STORED_ROW]],
    ['a function', () => STORED_ROW],
    ['a symbol', Symbol('row')],
    ['a map', new Map([['id', 'z']])],
    ['a Date', new Date(0)],
    ['an instance of a class', new Point()],
    ['an object with another prototype', Object.create({ id: 'z' })],
    ['a promise', Promise.resolve({ id: 'z' })],
    ['an empty object', {}],
    ['a revoked proxy', revoked],
    ...TRAPS.map((name): [string, unknown] => [`a proxy that throws in ${name}`, trap(name)]),
  ])('rejects a row that is %s', (_, row) => {
    const store = open();
    for (const statement of ['insert', 'put'] as const)
      expect(rejection(store, (tx) => tx.items[statement](row as never)).code).toBe('RowInvalid');
    expect(['RowInvalid', 'KeyChanged']).toContain(
      rejection(store, (tx) => tx.items.update('a', () => row as never)).code,
    );
  });

  it.each<[string, unknown]>([
    ['null', null],
    ['a number', 5],
    ['an array', [['n', 1]]],
    ['a map', new Map([['n', 1]])],
    ['an instance of a class', new Point()],
    ['a revoked proxy', revoked],
    ['a proxy that throws', trap('ownKeys')],
    ['a promise', Promise.resolve({})],
  ])('rejects a patch that is %s', (_, patch) => {
    expect(rejection(open(), (tx) => tx.items.update('a', patch as never)).code).toBe('RowInvalid');
  });

  it.each<[string, string, unknown, string?]>([
    ['a number', 'text', 5],
    ['null', 'text', null],
    ['a String object', 'text', new String('x')],
    ['a string of an unpaired surrogate', 'text', '\ud800'],
    ['a string with an unpaired surrogate', 'text', 'a\udc00b'],
    ['a symbol', 'text', Symbol('x')],
    ['a function', 'text', () => 'x'],
    ['longer than rowBytesMax', 'text', 'x'.repeat(200_000), ''],
    ['a string', 'n', '5'],
    ['a bigint', 'n', 5n],
    ['a Number object', 'n', new Number(5)],
    ['a fraction', 'int', 0.5],
    ['Infinity', 'int', Infinity],
    ['NaN', 'int', NaN],
    ['a number', 'big', 5],
    ['a number', 'when', 0],
    ['a string', 'when', '1970-01-01'],
    ['an invalid Date', 'when', new Date(NaN)],
    ['an object whose prototype is Date.prototype', 'when', Object.create(Date.prototype)],
    ['an invalid Date whose getTime is overridden', 'when', Object.assign(new Date(NaN), { getTime: () => 0 })],
    ['an array', 'blob', [1]],
    ['an Int8Array', 'blob', new Int8Array(1)],
    ['an ArrayBuffer', 'blob', new ArrayBuffer(1)],
    ['an object whose prototype is Uint8Array.prototype', 'blob', Object.create(Uint8Array.prototype)],
    ['bytes larger than rowBytesMax', 'blob', new Uint8Array(200_000), ''],
    ['a string', 'list', 'p'],
    ['an array-like object', 'list', { 0: 'p', length: 1 }],
    ['a set', 'list', new Set(['p'])],
    ['an array with a number', 'list', ['p', 5], 'list.1'],
    ['an array with undefined', 'list', ['p', undefined], 'list.1'],
    ['an array with a hole', 'list', Object.assign(['p'], { 2: 'q' }), 'list.1'],
    ['an array of holes', 'list', Array(3), 'list.0'],
    ['an array of as many holes as possible', 'list', Array(2 ** 32 - 1)],
    ['an array with an unpaired surrogate', 'list', ['\ud800'], 'list.0'],
    ['a pair with one element', 'pair', ['p']],
    ['a pair with three elements', 'pair', ['p', 1, 2]],
    ['a pair with a wrong element', 'pair', ['p', 'q'], 'pair.1'],
    ['an array', 'map', [1]],
    ['a Map', 'map', new Map([['a', 1]])],
    ['a record with a string', 'map', { a: '1' }, 'map.a'],
    ['a record with an unpaired surrogate as a name', 'map', { '\ud800': 1 }, 'map.'],
    ['a record with a symbol as a name', 'map', { a: 1, [Symbol('s')]: 1 }, 'map.Symbol(s)'],
    ['a record with inherited properties', 'map', Object.create({ a: 1 })],
    ['a record with an object named __proto__', 'map', JSON.parse('{"__proto__": {"polluted": 1}}'), 'map.__proto__'],
    ['a function', 'data', () => 1],
    ['a symbol', 'data', Symbol('x')],
    ['an instance of a class', 'data', new Point()],
    ['a Map', 'data', new Map()],
    ['an error', 'data', new Error('x')],
    ['a promise', 'data', Promise.resolve(1)],
    ['an invalid Date', 'data', new Date(NaN)],
    ['an object with a nested function', 'data', { deep: [{ f: () => 1 }] }, 'data.deep.0.f'],
    ['an array with a hole', 'data', Object.assign([1], { 2: 1 }), 'data.1'],
    ['an object with an unpaired surrogate', 'data', { a: '\udfff' }, 'data.a'],
    ['an object with a symbol as a name', 'data', { [Symbol('s')]: 1 }, 'data.Symbol(s)'],
    ['a cyclic object', 'data', cyclic],
    ['arrays nested 5,000 deep', 'data', deep(5000, (inner) => [inner])],
    ['objects nested 5,000 deep', 'data', deep(5000, (inner) => ({ inner }))],
    ['an object with a revoked proxy', 'data', { list: [revoked] }, 'data.list.0'],
    [
      'a recursive value with a wrong leaf',
      'tree',
      { value: 'a', children: [{ value: 5, children: [] }] },
      'tree.children.0.value',
    ],
    ['a cyclic recursive value', 'tree', cyclicTree],
    [
      'a recursive value nested 5,000 deep',
      'tree',
      deep(5000, (inner) => ({ value: '', children: inner === 1 ? [] : [inner] })),
    ],
    ['a string that is not in the enum', 'kind', 'c'],
    ['toString, which is not in the enum', 'kind', 'toString'],
    ['__proto__, which is not in the enum', 'kind', '__proto__'],
    ['in no branch of a union', 'either', {}],
    ['in no branch of a union, by the type of its field', 'either', { ok: 5 }],
    ['in a branch of a union, but with an unknown field', 'either', { ok: 'x', more: 1 }, 'either.more'],
    ['rejected by a custom codec', 'even', { n: 3 }],
    ['one that makes a custom codec throw', 'even', null],
  ])('rejects a value that is %s, in the field %s', (_, field, value, path = field) => {
    const store = open();
    const row = { ...STORED_ROW, id: 'z', text: 'z', [field]: value };
    const writes: ((tx: Tx) => unknown)[] = [
      (tx) => tx.items.insert(row),
      (tx) => tx.items.update('a', { [field]: value }),
      (tx) => tx.items.update('a', (before) => ({ ...before, [field]: value })),
    ];
    for (const write of writes) {
      const error = rejection(store, write);
      expect(['RowInvalid', 'UnknownField', 'RowTooLarge']).toContain(error.code);
      expect(error.table).toBe('items');
      if (path !== '') expect(error.path?.startsWith(path), error.path).toBe(true);
    }
    store.check();
  });

  it.each<[string, object]>([
    ['one', { age: 5 }],
    ['several', { age: 5, size: 6 }],
    ['one whose name differs in case', { Text: 'x' }],
    ['one named __proto__', JSON.parse('{"__proto__": {"polluted": 1}}') as object],
    ['one named constructor', { constructor: 'x' }],
    ['one named toString', { toString: () => 'x' }],
    ['one that is not enumerable', Object.defineProperty({}, 'hidden', { value: 5, enumerable: false })],
    [
      'one beside a known field that is not enumerable',
      Object.defineProperty({ age: 5 }, 'text', { value: 'z', enumerable: false }),
    ],
  ])('rejects unknown fields: %s', (_, extra) => {
    const row = Object.defineProperties({ id: 'z' }, Object.getOwnPropertyDescriptors(extra));
    const error = rejection(open(), (tx) => tx.items.insert(row));
    expect(error.code).toBe('UnknownField');
    expect(error.path).toMatch(/age|size|Text|__proto__|constructor|toString|hidden/);
  });

  it('accepts the names of members of Object.prototype as keys of records and as ids', () => {
    const store = open();
    const names = ['__proto__', 'constructor', 'toString', 'hasOwnProperty', 'valueOf', ''];
    const map = JSON.parse(`{${names.map((name, i) => `${JSON.stringify(name)}: ${i}`).join(',')}}`) as Record<
      string,
      number
    >;
    store.transact((tx) => names.map((id) => tx.items.insert({ id, map, data: { map } })));
    for (const id of names) {
      const row = store.now().items.getOrThrow(id);
      expect(Object.entries(row.map!)).toEqual(names.toSorted().map((name) => [name, map[name]]));
      expect([Object.getPrototypeOf(row.map), Object.getPrototypeOf(row.data)]).toEqual([
        Object.prototype,
        Object.prototype,
      ]);
      expect(store.history('items', id)).toHaveLength(1);
    }
    for (const [i, name] of names.entries()) expect(store.now().items.count('byMap', { prefix: [name, i] })).toBe(6);
    expect(store.diff(1, 2)).toHaveLength(6);
    store.transact((tx) => names.map((id) => tx.items.update(id, { map: { constructor: 7 } })));
    store.transact((tx) => names.map((id) => tx.items.delete(id)));
    expect([store.now().items.size, 'polluted' in {}]).toEqual([1, false]);
    store.check();
  });

  it('does not change a prototype if a field is named __proto__', () => {
    const Nested = t.strict({ id: t.string, inner: t.strict({ ['__proto__']: t.strict({ evil: t.string }) }) });
    let prototype: unknown = Object.prototype;
    try {
      const nested = table(Nested, { primaryKey: 'id' });
      const store = createStore({ tables: { nested } });
      const row = JSON.parse('{"id": "a", "inner": {"__proto__": {"evil": "yes"}}}') as never;
      const { inner } = store.transact((tx) => tx.nested.insert(row)).result;
      expect(Object.getOwnPropertyNames(inner)).toEqual(['__proto__']);
      prototype = Object.getPrototypeOf(inner);
    } catch (error) {
      expect(error).toMatchObject({ code: 'DefinitionInvalid' });
    }
    expect(prototype).toBe(Object.prototype);
  });

  it.each<[string, (count: () => number) => object]>([
    [
      'a getter',
      (count) => ({
        get n() {
          return count() === 1 ? 2 : 'three';
        },
      }),
    ],
    ['a proxy', (count) => new Proxy({ n: 2 }, { get: () => (count() === 1 ? 2 : 3) })],
    [
      'a proxy whose property becomes a string',
      (count) => new Proxy({ n: 2 }, { get: () => (count() === 1 ? 2 : '3') }),
    ],
  ])('never stores an invalid row if a property changes between reads: %s', (_, make) => {
    for (const field of ['even', 'data', 'map', 'either', 'n']) {
      const store = open();
      let reads = 0;
      const changing = make(() => ++reads);
      const value =
        field === 'n'
          ? Object.getOwnPropertyDescriptor(
              {
                get n() {
                  return (changing as { n: number }).n;
                },
              },
              'n',
            )!
          : { value: changing, enumerable: true };
      const row = Object.defineProperty({ id: 'z' }, field, { ...value, enumerable: true });
      try {
        store.transact((tx) => tx.items.insert(row));
      } catch (error) {
        expect(error).toBeInstanceOf(MemoirError);
      }
      const stored = store.now().items.get('z');
      expect(stored === undefined || (Item.is(stored) && (stored.even === undefined || even.is(stored.even)))).toBe(
        true,
      );
      store.check();
    }
  });

  it('rejects a row with a getter that throws', () => {
    const row = {
      id: 'z',
      get text(): string {
        throw new Error('error of the getter');
      },
    };
    expect(rejection(open(), (tx) => tx.items.insert(row))).toMatchObject({ code: 'RowInvalid', path: 'text' });
    const nested = { id: 'z', data: { list: [row] } };
    expect(rejection(open(), (tx) => tx.items.insert(nested)).path).toContain('data.list.0');
  });
});

describe('the checks of a row', () => {
  it('rejects accessors in rows, patches and nested data', () => {
    const store = open();
    const accessor = {
      get text() {
        return 'z';
      },
    };
    const row = {
      id: 'z',
      get text() {
        return 'z';
      },
    };
    expect(rejection(store, (tx) => tx.items.insert(row)).path).toBe('text');
    expect(rejection(store, (tx) => tx.items.update('a', accessor)).path).toBe('text');
    expect(rejection(store, (tx) => tx.items.update('a', { data: [{ accessor }] })).path).toBe('data.0.accessor.text');
  });

  it('rejects names that are symbols', () => {
    const [store, extra] = [open(), { [Symbol('age')]: 5 }];
    expect(rejection(store, (tx) => tx.items.insert({ id: 'z', ...extra })).code).toBe('UnknownField');
    expect(rejection(store, (tx) => tx.items.update('a', extra)).path).toBe('Symbol(age)');
  });

  it('shortens long values in error messages', () => {
    const error = rejection(open(), (tx) => tx.items.insert({ id: 'z', n: 'x'.repeat(5000) as never }));
    expect(error.message).toContain('xxx...');
    expect(rejection(open(), (tx) => tx.items.getOrThrow('y'.repeat(99_999))).message).toContain('yyy...');
  });
});
