import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions, type ViewOf } from '../../../../../src/entries/index.js';
import { expectNoErrors, onError, resultsOf } from '../../../../support/assertions/live-results.js';

const items = table(t.strict({ id: t.string, n: t.number, group: t.string, tags: t.array(t.string) }), {
  primaryKey: 'id',
  indexes: {
    byN: ['n'],
    unique: { on: ['group', 'n'], unique: true },
    byTag: { each: 'tags' },
    high: { on: ['n'], where: ({ n }) => n > 50 },
    tens: { by: ({ n }) => [Math.floor(n / 10), n] },
  },
});
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { items, notes };

afterEach(expectNoErrors);

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, onError, ...options });
  const put = (id: string, n: number, group = 'g', tags: string[] = []) =>
    store.transact((tx) => tx.items.put({ id, n, group, tags }));
  const remove = (...ids: string[]) => store.transact((tx) => ids.map((id) => tx.items.delete(id)));
  /** Six rows, k1 to k6, with n from 10 to 60. */
  const fill = () => {
    for (let i = 1; i <= 6; i++) put(`k${i}`, i * 10, i % 2 === 0 ? 'even' : 'odd', [`t${i}`, 'all']);
  };
  return { store, put, remove, fill };
}
type Opened = ReturnType<typeof open>;
type Db = ViewOf<Opened['store']>;
const ids = (rows: Iterable<{ readonly id: string }>) => Array.from(rows, ({ id }) => id).join(' ');

describe('a live query', () => {
  type Write = (store: Opened) => unknown;
  const cases: [string, (db: Db) => unknown, readonly Write[], readonly Write[]][] = [
    [
      'a row',
      (db) => db.items.get('k2'),
      [(s) => s.put('k1', 1), (s) => s.remove('k3'), (s) => s.put('k22', 2)],
      [(s) => s.put('k2', 21), (s) => s.remove('k2'), (s) => s.put('k2', 5)],
    ],
    [
      'whether a row exists',
      (db) => db.items.has('x'),
      [(s) => s.put('w', 1), (s) => s.put('xx', 2)],
      [(s) => s.put('x', 3), (s) => s.remove('x')],
    ],
    [
      'a row by a unique key',
      (db) => db.items.find('unique', 'odd', 7),
      [(s) => s.put('a', 7, 'even'), (s) => s.put('b', 8, 'odd')],
      [(s) => s.put('c', 7, 'odd'), (s) => s.put('c', 9, 'odd')],
    ],
    [
      'a range of an index',
      (db) => ids(db.items.scan('byN', { gt: [20], lte: [40] })),
      [(s) => s.put('a', 20), (s) => s.put('k5', 41), (s) => s.remove('k1')],
      [(s) => s.put('b', 25), (s) => s.put('k1', 30), (s) => s.remove('k4')],
    ],
    [
      'an empty range of an index',
      (db) => db.items.count('byN', { gt: [20], lt: [30] }),
      [(s) => s.put('a', 20), (s) => s.put('b', 30), (s) => s.remove('k2')],
      [(s) => s.put('c', 21), (s) => s.remove('c')],
    ],
    [
      'a key prefix',
      (db) => db.items.count('unique', { prefix: ['odd'] }),
      [(s) => s.put('a', 11, 'even'), (s) => s.put('b', 11, 'odder')],
      [(s) => s.put('c', 11, 'odd'), (s) => s.put('c', 11, 'od')],
    ],
    [
      'a string prefix',
      (db) => ids(db.items.scan({ startsWith: ['k1'] })),
      [(s) => s.put('k', 1), (s) => s.put('k2', 2)],
      [(s) => s.put('k1x', 3), (s) => s.put('k1', 4)],
    ],
    [
      'the first row',
      (db) => db.items.first('byN')?.id,
      [(s) => s.put('a', 11), (s) => s.remove('k2')],
      [(s) => s.put('b', 9), (s) => s.remove('b'), (s) => s.remove('k1')],
    ],
    [
      'the last row of a range',
      (db) => db.items.last('byN', { lt: [45] })?.id,
      [(s) => s.put('a', 39), (s) => s.put('b', 45)],
      [(s) => s.put('c', 44), (s) => s.remove('c'), (s) => s.remove('k4')],
    ],
    [
      'the first two rows',
      (db) => ids(db.items.scan('byN', { limit: 2 })),
      [(s) => s.put('a', 21), (s) => s.remove('k3')],
      [(s) => s.put('b', 15), (s) => s.remove('b'), (s) => s.remove('k1')],
    ],
    [
      'the last two rows',
      (db) => ids(db.items.scan('byN', { limit: 2, reverse: true })),
      [(s) => s.put('a', 49), (s) => s.remove('k1')],
      [(s) => s.put('b', 55), (s) => s.put('c', 70)],
    ],
    [
      'rows up to the first match of a loop',
      (db) => {
        for (const row of db.items.scan('byN')) if (row.n > 15) return row.id;
        return '';
      },
      [(s) => s.put('a', 21), (s) => s.remove('k3')],
      [(s) => s.put('b', 16), (s) => s.put('c', 1)],
    ],
    [
      'a page',
      (db) => ids(db.items.page('byN', { limit: 2 }).rows),
      [(s) => s.remove('k5'), (s) => s.put('a', 45)],
      [(s) => s.put('b', 15), (s) => s.remove('k1')],
    ],
    [
      'the longest prefix of a string',
      (db) => db.items.longestPrefix(['k2xyz'])?.id,
      [(s) => s.put('z', 1), (s) => s.put('k3', 2)],
      [(s) => s.put('k2x', 3), (s) => s.remove('k2x'), (s) => s.remove('k2')],
    ],
    [
      'rows by an array element',
      (db) => ids(db.items.scan('byTag', { prefix: ['t2'] })),
      [(s) => s.put('a', 1, 'g', ['t3']), (s) => s.remove('k3')],
      [(s) => s.put('b', 2, 'g', ['x', 't2']), (s) => s.put('k2', 20, 'even', [])],
    ],
    [
      'the rows of a partial index',
      (db) => db.items.count('high'),
      [(s) => s.put('a', 50), (s) => s.remove('k1')],
      [(s) => s.put('b', 51), (s) => s.put('k6', 7)],
    ],
    [
      'rows by a computed key',
      (db) => db.items.count('tens', { prefix: [3] }),
      [(s) => s.put('a', 29), (s) => s.put('b', 40)],
      [(s) => s.put('c', 31), (s) => s.put('k3', 3)],
    ],
    [
      'the number of rows',
      (db) => db.items.size,
      [(s) => s.store.transact((tx) => tx.notes.put({ id: 'a' }))],
      [(s) => s.put('a', 1), (s) => s.remove('a', 'k1')],
    ],
    [
      'all rows',
      (db) => ids(db.items.scan()),
      [(s) => s.store.transact((tx) => tx.notes.put({ id: 'a' }))],
      [(s) => s.put('zz', 1), (s) => s.remove('k3')],
    ],
    ['nothing', (db) => db.items.scan('byN').constructor.name, [(s) => s.put('a', 1), (s) => s.remove('k1')], []],
  ];
  it.each(cases)('reruns only if a batch changes what it read: %s', (_, query, unrelated, related) => {
    const opened = open();
    opened.fill();
    let runs = 0;
    const results = resultsOf(opened.store.live((db) => (runs++, query(db))));
    for (const write of unrelated) {
      write(opened);
      expect(runs, String(write)).toBe(1);
    }
    for (const [i, write] of related.entries()) {
      write(opened);
      expect(runs, String(write)).toBe(i + 2);
      expect(results.at(-1)).toEqual(opened.store.read(query));
    }
  });

  it('reruns for the last page when rows are added after it', () => {
    const { store, put, fill } = open();
    fill();
    const results = resultsOf(store.live((db) => db.items.page('byN', { limit: 6 }).next !== undefined));
    put('k7', 99);
    expect(results).toEqual([false, true]);
  });

  it('depends only on the rows that its last run read', () => {
    const { store, put } = open();
    let runs = 0;
    const results = resultsOf(store.live((db) => (runs++, db.items.get(db.items.get('pointer')?.group ?? 'a')?.n)));
    put('a', 1);
    put('b', 2);
    put('pointer', 0, 'b');
    put('a', 3);
    put('b', 4);
    expect([results, runs]).toEqual([[undefined, 1, 2, 4], 4]);
  });

  it('reruns quickly although it reads a different set of 100,000 keys each time', () => {
    const numbers = table(t.strict({ id: t.number }), { primaryKey: 'id' });
    const store = createStore({ tables: { numbers } });
    const found: number[] = [];
    const query = (db: ViewOf<typeof store>) => {
      const { size } = db.numbers;
      for (let id = size; id < size + 100_000; id++) db.numbers.get(id);
      return size;
    };
    store.live(query).subscribe((size) => found.push(size));
    for (let id = 0; id < 2; id++) store.transact((tx) => tx.numbers.insert({ id }));
    expect(found).toEqual([0, 1, 2]);
  });

  it('runs once per batch, and sees all of its changes', () => {
    const { store } = open();
    let runs = 0;
    const results = resultsOf(
      store.live((db) => (runs++, [db.items.size, db.notes.size, db.items.count('byN', { gt: [2] })])),
    );
    store.transact((tx) => {
      for (let n = 0; n < 5; n++) {
        tx.items.put({ id: `${n}`, n, group: 'g', tags: [`${n}`] });
        tx.notes.put({ id: `${n}` });
      }
    });
    expect([results, runs]).toEqual([
      [
        [0, 0, 0],
        [5, 5, 2],
      ],
      2,
    ]);
  });

  it('does not rerun if a batch affects only other queries', () => {
    const { store, put } = open();
    const runs = Array.from({ length: 60 }, () => 0);
    for (const i of runs.keys())
      store
        .live((db) => ((runs[i] = runs[i]! + 1), db.items.count('byN', { gte: [i * 10], lt: [i * 10 + 10] })))
        .subscribe();
    put('a', 305);
    put('a', 309);
    put('a', 310);
    expect(runs.map((count, i) => (count === 1 ? '' : `${i}: ${count}`)).filter(Boolean)).toEqual(['30: 4', '31: 2']);
  });

  it('emits its current result to each new subscriber', () => {
    const { store, put } = open();
    put('a', 1);
    const sizes = store.live((db) => db.items.size);
    const first = resultsOf(sizes);
    put('b', 2);
    const second = resultsOf(sizes);
    put('c', 3);
    expect([first, second]).toEqual([
      [1, 2, 3],
      [2, 3],
    ]);
  });

  it('pins no history between its runs', () => {
    const { store, put } = open({ keep: { batches: 0 } });
    const results = resultsOf(store.live((db) => ids(db.items.scan('byN'))));
    for (let n = 3; n > 0; n--) put(`k${n}`, n);
    expect([results, store.holders(), store.retainedFrom]).toEqual([['', 'k3', 'k2 k3', 'k1 k2 k3'], [], 4]);
  });

  it('sees the writes of an earlier subscriber, and runs once for them', () => {
    const { store, put } = open();
    store.changes().subscribe(({ offset }) => void (offset === 1 && put('b', 2)));
    let runs = 0;
    const results = resultsOf(store.live((db) => (runs++, ids(db.items.scan())), { stamped: true }));
    put('a', 1);
    expect(results.at(-1)).toEqual({ offset: 2, value: 'a b' });
    expect(runs).toBeLessThanOrEqual(3);
    expect(runs).toBe(results.length);
  });
});
