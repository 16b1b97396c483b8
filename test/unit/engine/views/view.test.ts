import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions, type ViewOf } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], unique: { on: ['n', 'id'], unique: true } },
});
const tables = { items };

/** A store whose clock advances only when the test sets it. */
function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const time = { now: 100 };
  const store = createStore({ tables, clock: () => time.now, lineage: 'here', ...options });
  const put = (id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n })).offset;
  return { store, time, put };
}
type Db = ViewOf<ReturnType<typeof open>['store']>;

/** Every read method of a view. */
const reads: readonly ((db: Db) => unknown)[] = [
  (db) => db.items.size,
  (db) => db.items.get('a'),
  (db) => db.items.getOrThrow('a'),
  (db) => db.items.has('a'),
  (db) => db.items.find('unique', 1, 'a'),
  (db) => db.items.findOrThrow('unique', 1, 'a'),
  (db) => [...db.items.scan()],
  (db) => [...db.items.scan('byN')],
  (db) => db.items.first(),
  (db) => db.items.last('byN'),
  (db) => db.items.count(),
  (db) => db.items.page({ limit: 1 }),
  (db) => db.items.longestPrefix(['a']),
];

describe('store.now', () => {
  it('returns the newest state, and the same view until the state changes', () => {
    const { store, put } = open();
    const empty = store.now();
    expect([empty.offset, empty.lineage, empty.items.size, store.now() === empty]).toEqual([0, 'here', 0, true]);
    put('a', 1);
    const db = store.now();
    expect([db.offset, db === empty, store.now() === db, db.items.size, empty.items.size]).toEqual([
      1,
      false,
      true,
      1,
      0,
    ]);
    store.transact((tx) => tx.items.delete('z'));
    expect(store.now()).toBe(db);
  });

  it('returns a new view if the previous one was closed', () => {
    const { store } = open();
    const closed = store.now();
    closed.close();
    expect(store.now()).not.toBe(closed);
    expect(store.now().items.size).toBe(0);
  });
});

describe('store.asOf', () => {
  it('returns the state at any offset, as a new view for each call', () => {
    const { store, put } = open();
    for (let n = 1; n <= 50; n++) put(`k${n % 10}`, n);
    for (let n = 0; n <= 50; n++) {
      const db = store.asOf(n);
      expect([db.offset, db.items.size, db.items.last('byN')?.n]).toEqual([
        n,
        Math.min(n, 10),
        n === 0 ? undefined : n,
      ]);
      expect(Array.from(db.items.scan('byN'), (row) => row.n)).toEqual(
        Array.from({ length: Math.min(n, 10) }, (_, i) => Math.max(1, n - 9) + i),
      );
    }
    const [one, two] = [store.asOf(7), store.asOf({ lineage: 'here', offset: 7 })];
    one.close();
    expect([two.items.size, store.asOf(7).items.size]).toEqual([7, 7]);
  });

  it.each<[unknown, object]>([
    [3, { code: 'OffsetInFuture', requested: 3, head: 2 }],
    [
      { lineage: 'here', offset: 9 },
      { code: 'OffsetInFuture', requested: 9 },
    ],
    [
      { lineage: 'there', offset: 1 },
      { code: 'LineageChanged', lineage: 'here', requested: 'there' },
    ],
    [-1, { code: 'OffsetInvalid' }],
    [0.5, { code: 'OffsetInvalid' }],
    [NaN, { code: 'OffsetInvalid' }],
    [Infinity, { code: 'OffsetInvalid' }],
    [2 ** 53, { code: 'OffsetInvalid' }],
    ['1', { code: 'OffsetInvalid' }],
    [1n, { code: 'OffsetInvalid' }],
    [null, { code: 'OffsetInvalid' }],
    [undefined, { code: 'OffsetInvalid' }],
    [{}, { code: 'OffsetInvalid' }],
    [[1], { code: 'OffsetInvalid' }],
    [{ lineage: 'here' }, { code: 'OffsetInvalid' }],
    [new Date(NaN), { code: 'OffsetInvalid' }],
  ])('rejects %o', (point, expected) => {
    const { store, put } = open();
    put('a');
    put('b');
    expect(errorOf(() => store.asOf(point as number))).toMatchObject(expected);
    expect(store.holders()).toEqual([]);
  });

  it('finds the last batch committed by a given time', () => {
    const { store, time, put } = open();
    for (const at of [200, 300, 300, 300, 250, 400]) {
      time.now = at;
      put('a', at + store.head);
    }
    const at = (ms: number) => store.asOf(new Date(ms)).offset;
    expect([at(-1), at(199), at(200), at(299), at(300), at(399), at(400), at(8e15)]).toEqual([0, 0, 1, 1, 5, 5, 6, 6]);
  });

  it('rejects a time before that of the oldest readable state', () => {
    const { store, time, put } = open({ keep: { batches: 2 } });
    for (let n = 1; n <= 5; n++) {
      time.now = n * 100;
      put('a', n);
    }
    expect(store.retainedFrom).toBe(4);
    for (const ms of [-1, 100, 299])
      expect(errorOf(() => store.asOf(new Date(ms)))).toMatchObject({ code: 'OffsetCompacted', floor: 4 });
    expect([300, 399, 400, 999].map((ms) => store.asOf(new Date(ms)).offset)).toEqual([3, 3, 4, 5]);
  });

  it('rejects an offset before the oldest readable state', () => {
    const { store, put } = open({ keep: { batches: 2 } });
    for (let n = 1; n <= 5; n++) put('a', n);
    expect(errorOf(() => store.asOf(2))).toMatchObject({ code: 'OffsetCompacted', requested: 2, floor: 4, head: 5 });
    expect([3, 4, 5].map((offset) => store.asOf(offset).items.get('a')?.n)).toEqual([3, 4, 5]);
  });
});

describe('store.read', () => {
  it('passes a view to the query, and closes it when the query returns or throws', () => {
    const { store, put } = open();
    put('a', 1);
    const views: Db[] = [];
    expect(store.read((db) => [views.push(db), db.items.size, store.read((inner) => inner.offset)])).toEqual([1, 1, 1]);
    const fail = () =>
      store.read((db) => {
        views.push(db);
        throw new Error('error of the query');
      });
    expect(fail).toThrow('error of the query');
    for (const db of views) expect(errorOf(() => db.items.size).code).toBe('ViewClosed');
    expect(store.holders()).toEqual([]);
  });

  it('does not close the view returned by now', () => {
    const { store, put } = open();
    put('a');
    const db = store.now();
    store.read((view) => view.close());
    expect(db.items.size).toBe(1);
  });
});

describe('a closed view', () => {
  it('throws ViewClosed from every method, unlike other views of the same offset', () => {
    const { store, put } = open();
    put('a', 1);
    const [closed, other] = [store.asOf(1), store.asOf(1)];
    const iterator = closed.items.scan()[Symbol.iterator]();
    const [scan, reader] = [closed.items.scan('byN'), closed.items];
    closed.close();
    closed.close();
    const calls = [
      ...reads.map((read) => () => read(closed)),
      () => iterator.next(),
      () => [...scan],
      () => reader.size,
    ];
    for (const call of calls) expect(errorOf(call), String(call)).toMatchObject({ code: 'ViewClosed', offset: 1 });
    expect([closed.offset, closed.lineage]).toEqual([1, 'here']);
    for (const read of reads) expect(() => read(other)).not.toThrow();
  });

  it('results from leaving the `using` block of a view', () => {
    const { store } = open();
    let view: Db;
    {
      using db = store.asOf(0);
      view = db;
      expect(db.items.size).toBe(0);
    }
    expect(errorOf(() => view.items.size).code).toBe('ViewClosed');
  });
});
