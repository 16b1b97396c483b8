import * as t from 'io-ts';
import { take } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';

import { createStore, table, type ViewOf } from '../../../../../src/entries/index.js';
import { expectNoErrors, onError, resultsOf } from '../../../../support/assertions/live-results.js';

const items = table(t.strict({ id: t.string, n: t.number, tags: t.array(t.string) }), {
  primaryKey: 'id',
  indexes: { byN: ['n'] },
});
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });

afterEach(expectNoErrors);

function open() {
  const store = createStore({ tables: { items, notes }, onError });
  const put = (id: string, n: number, tags: string[] = []) => store.transact((tx) => tx.items.put({ id, n, tags }));
  return { store, put };
}
type Opened = ReturnType<typeof open>;
type Db = ViewOf<Opened['store']>;
const ids = (rows: Iterable<{ readonly id: string }>) => Array.from(rows, ({ id }) => id).join(' ');

describe('the result of a live query', () => {
  it('is emitted only if it differs structurally', () => {
    const { store, put } = open();
    put('k1', 10, ['t1', 'all']);
    const results = resultsOf(store.live((db) => db.items.get('k1')?.tags));
    const mapped = resultsOf(
      store.live((db) =>
        Array.from(db.items.scan('byN', { lt: [15] }), ({ id }) => ({ id, at: new Date(0), no: NaN })),
      ),
    );
    put('k1', 11, ['t1', 'all']);
    put('k1', 11, ['t1']);
    expect(results).toEqual([['t1', 'all'], ['t1']]);
    expect(mapped).toHaveLength(1);
  });

  it.each<[string, (n: number) => unknown]>([
    ['numbers', (n) => n],
    ['Dates', (n) => new Date(n)],
    ['bytes', (n) => Uint8Array.of(n)],
    ['nested arrays', (n) => [[n]]],
    ['maps', (n) => new Map([['n', n]])],
    ['sets', (n) => new Set([n])],
    ['0 and −0', (n) => (n % 2 === 0 ? 0 : -0)],
    ['a missing and an undefined property', (n) => (n % 2 === 0 ? {} : { n: undefined })],
    ['an array and an object', (n) => (n % 2 === 0 ? ['a'] : { 0: 'a' })],
    ['instances of a class', (n) => new RegExp(`${n}`)],
  ])('is emitted if it differs in %s', (_, result) => {
    const { store, put } = open();
    const results = resultsOf(store.live((db) => result(db.items.size)));
    put('a', 1);
    put('a', 2);
    put('b', 3);
    expect(results.length).toBeGreaterThanOrEqual(3);
    expect(results.slice(0, 2)).toEqual([result(0), result(1)]);
  });

  it('is compared with the function `equal`', () => {
    const { store, put } = open();
    const results = resultsOf(
      store.live((db) => db.items.size, { equal: (a, b) => Math.floor(a / 2) === Math.floor(b / 2) }),
    );
    for (let n = 1; n <= 5; n++) put(`${n}`, n);
    expect(results).toEqual([0, 2, 4]);
    const all = resultsOf(store.live((db) => db.items.has('a'), { equal: () => false }));
    put('a', 10);
    put('a', 20);
    expect(all).toEqual([false, true, true]);
  });

  it('has the offset at which it was computed, if stamped', () => {
    const { store, put } = open();
    const results = resultsOf(store.live((db) => db.items.size, { stamped: true }));
    put('a', 1);
    put('a', 2);
    put('b', 3);
    expect(results).toEqual([
      { offset: 0, value: 0 },
      { offset: 1, value: 1 },
      { offset: 3, value: 2 },
    ]);
  });

  it.each<[string, (db: Db) => unknown]>([
    ['a scan', (db) => db.items.scan()],
    ['a scan of an index', (db) => db.items.scan('byN', { limit: 0 })],
    ['an iterator', (db) => db.items.scan()[Symbol.iterator]()],
    ['an array that contains a scan', (db) => [1, db.items.scan()]],
    ['an object that contains a scan', (db) => ({ rows: db.items.scan() })],
    ['an object that contains a scan deep inside', (db) => ({ a: { b: [db.items.scan()] } })],
    ['a map that contains a scan', (db) => new Map([['rows', db.items.scan()]])],
    ['its view', (db) => db],
    ['a table of its view', (db) => db.items],
    ['a promise', async (db) => Promise.resolve(db.items.size)],
    ['a promise that rejects', async () => Promise.reject(new Error('late'))],
    ['an object that contains a promise', (db) => ({ size: Promise.resolve(db.items.size) })],
  ])('cannot be %s', (_, query) => {
    expect(resultsOf(open().store.live(query))).toEqual(['LazyResult']);
  });

  it('cannot have an unread scan among rows that earlier results had', () => {
    const { store, put } = open();
    put('a', 1);
    const results = resultsOf(store.live((db) => [db.items.get('a'), db.items.size > 1 ? db.items.scan() : undefined]));
    put('b', 2);
    expect(results.slice(1)).toEqual(['LazyResult']);
  });
});

describe('a live query', () => {
  it.each<[string, (store: Opened['store']) => unknown]>([
    ['now', (store) => store.now()],
    ['asOf', (store) => store.asOf(0)],
    ['read', (store) => store.read((db) => db.items.size)],
    ['snapshotThenFollow', (store) => store.snapshotThenFollow((db) => db.items.size)],
    ['history', (store) => store.history('items', 'a')],
    ['diff', (store) => store.diff(0, 1)],
    ['with', (store) => store.with((tx) => tx.items.size)],
  ])('throws UntrackedRead if it calls %s of its store', (_, read) => {
    const { store, put } = open();
    put('a', 1);
    expect(resultsOf(store.live(() => read(store)))).toEqual(['UntrackedRead']);
    let late = false;
    const results = resultsOf(store.live((db) => [db.items.size, late && read(store)][0]));
    late = true;
    put('b', 2);
    expect(results).toEqual([1, 'UntrackedRead']);
    expect(store.now().items.size).toBe(2);
  });

  it('can read another store', () => {
    const [{ store, put }, other] = [open(), open()];
    other.put('x', 1);
    const sizes: number[] = [];
    store
      .live((db) => db.items.size + other.store.now().items.size)
      .subscribe((size) => sizes.push(size, store.now().items.size));
    put('a', 1);
    expect(sizes).toEqual([1, 0, 2, 1]);
  });

  it('has a view that is closed when the query returns', () => {
    const { store, put } = open();
    let view: Db | undefined;
    resultsOf(store.live((db) => ((view = db), db.items.size)));
    expect(() => view?.items.size).toThrow(expect.objectContaining({ code: 'ViewClosed' }));
    put('a', 1);
    expect(() => view?.items.get('a')).toThrow(expect.objectContaining({ code: 'ViewClosed' }));
  });

  it('is rerun after its own writes', () => {
    const { store } = open();
    let written = 0;
    const results = resultsOf(
      store.live((db) => {
        const { size } = db.notes;
        if (size < 3) store.transact((tx) => tx.notes.put({ id: `${written++}` }));
        return size;
      }),
    );
    expect([results.at(-1), store.now().notes.size]).toEqual([3, 3]);
  });

  it('ends with its error, which does not affect other queries', () => {
    const { store, put } = open();
    const failing = resultsOf(store.live((db) => db.items.getOrThrow('a').n));
    const other = resultsOf(store.live((db) => db.items.size));
    put('a', 1);
    const later = resultsOf(store.live((db) => db.items.getOrThrow('a').n));
    store.transact((tx) => tx.items.delete('a'));
    put('a', 2);
    expect([failing, later, other]).toEqual([['RowNotFound'], [1, 'RowNotFound'], [0, 1, 0, 1]]);
  });
});

describe('a subscriber of a live query', () => {
  it('can unsubscribe itself and others during a notification', () => {
    const { store, put } = open();
    const received: string[] = [];
    const sizes = store.live((db) => db.items.size);
    const first = sizes.subscribe((size) => {
      received.push(`first ${size}`);
      if (size === 1) second.unsubscribe();
      if (size === 2) first.unsubscribe();
    });
    const second = sizes.subscribe((size) => received.push(`second ${size}`));
    for (const id of ['a', 'b', 'c']) put(id, 1);
    expect(received).toEqual(['first 0', 'second 0', 'first 1', 'first 2']);
  });

  it('can unsubscribe at the first result, after which the query is not rerun', () => {
    const { store, put } = open();
    let runs = 0;
    const results = resultsOf(store.live((db) => (runs++, db.items.size)).pipe(take(1)));
    put('a', 1);
    expect([runs, results]).toEqual([1, [0, 'completed']]);
  });

  it('can write, and is notified after the others have received the current batch', () => {
    const { store, put } = open();
    const received: string[] = [];
    const sizes = store.live((db) => db.items.size);
    sizes.subscribe((size) => {
      received.push(`first ${size}`);
      if (size === 1) put('b', 9);
    });
    sizes.subscribe((size) => received.push(`second ${size}`));
    put('a', 1);
    expect(received.filter((line) => line.startsWith('first'))).toEqual(['first 0', 'first 1', 'first 2']);
    expect(received.at(-1)).toMatch(/2$/);
    expect(received.filter((line) => line === 'second 2')).toHaveLength(1);
  });

  it('can subscribe to another query', () => {
    const { store, put } = open();
    let inner: unknown[] = [];
    store
      .live((db) => db.items.size)
      .subscribe((size) => {
        if (size === 1) inner = resultsOf(store.live((db) => ids(db.items.scan())));
      });
    put('a', 1);
    put('b', 2);
    expect(inner).toEqual(['a', 'a b']);
  });

  it('completes when the store closes', () => {
    const { store } = open();
    const results = resultsOf(store.live((db) => db.items.size));
    store.close();
    expect(results).toEqual([0, 'completed']);
  });
});
