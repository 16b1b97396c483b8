import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions, type Transaction } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Tx = Transaction<typeof tables>;

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, clock: () => 1000, lineage: 'here', ...options });
  return { store, put: (id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n })) };
}

describe('tx.nextId', () => {
  it('counts each sequence from 1 across transactions, and logs it', () => {
    const { store } = open();
    expect(store.transact((tx) => [tx.nextId('a'), tx.nextId('a'), tx.nextId('__proto__')]).result).toEqual([1, 2, 1]);
    const batch = store.transact((tx) => [tx.nextId('a'), tx.nextId('toString'), tx.nextId('__proto__')]);
    expect(batch.result).toEqual([3, 1, 2]);
    expect(batch).toMatchObject({ offset: 2, changes: [] });
    const { sequences = {} } = store.batch(2);
    expect(Object.entries(sequences)).toEqual([
      ['a', 3],
      ['toString', 1],
      ['__proto__', 2],
    ]);
  });

  it('returns a number from `atLeast` on, and goes on from there', () => {
    const { store } = open();
    const take = (atLeast?: number) => store.transact((tx) => tx.nextId('a', atLeast === undefined ? {} : { atLeast }));
    expect([17, undefined, 3, 20, 20].map((atLeast) => take(atLeast).result)).toEqual([17, 18, 19, 20, 21]);
    expect(store.batch(4).sequences).toEqual({ a: 20 });
  });

  it.each([{ atLeast: 1.5 }, { atLeast: '5' }, { atLeast: 2 ** 53 }, { least: 5 }, 5, null])(
    'refuses the options %j',
    (options) => {
      const { store } = open();
      expect(errorOf(() => store.transact((tx) => tx.nextId('a', options as never))).code).toBe('OptionInvalid');
    },
  );

  it('ends at the largest whole number', () => {
    const { store } = open();
    const last = Number.MAX_SAFE_INTEGER;
    expect(store.transact((tx) => tx.nextId('a', { atLeast: last })).result).toBe(last);
    expect(errorOf(() => store.transact((tx) => tx.nextId('a'))).message).toContain(`no numbers after ${last}`);
  });

  it('rolls back with its transaction', () => {
    const { store } = open();
    const fail = () =>
      store.transact((tx) => {
        expect([tx.nextId('a'), tx.nextId('a')]).toEqual([1, 2]);
        throw new Error('my error');
      });
    expect(fail).toThrow('my error');
    expect(store.transact((tx) => tx.nextId('a')).result).toBe(1);
  });

  it.each(['', 5, null, '\ud800'])('throws OptionInvalid for the name %j', (name) => {
    const { store } = open();
    expect(errorOf(() => store.transact((tx) => tx.nextId(name as string)))).toMatchObject({ code: 'OptionInvalid' });
    expect(store.head).toBe(0);
  });
});

describe('tx.random', () => {
  const draw = (id: string) =>
    open().store.transact((tx) => [tx.nextId('n'), tx.random(), tx.random(), tx.random()], { id }).result!;

  it('returns numbers from 0 to 1 that depend only on the batch', () => {
    const [, ...numbers] = draw('x');
    expect(draw('x')).toEqual([1, ...numbers]);
    expect(new Set([...numbers, ...draw('y').slice(1)]).size).toBe(6);
    for (const n of numbers) expect(n >= 0 && n < 1).toBe(true);
  });

  it('returns the same numbers in a dry run, and others in the next transaction', () => {
    const { store } = open();
    const dry = store.with((tx) => tx.random()).result;
    const first = store.transact((tx) => [tx.random(), tx.nextId('n')]).result[0];
    expect(dry).toBe(first);
    expect(store.transact((tx) => tx.random()).result).not.toBe(first);
  });
});

describe('a transaction that has ended', () => {
  it('throws TransactionEnded from its tables, iterators, sequences and random numbers', () => {
    const { store, put } = open();
    put('a', 1);
    put('b', 2);
    let leaked!: { tx: Tx; items: Tx['items']; scan: Iterable<unknown>; started: Iterator<unknown> };
    store.transact((tx) => {
      const scan = tx.items.scan();
      const started = scan[Symbol.iterator]();
      started.next();
      leaked = { tx, items: tx.items, scan, started };
    });
    const calls: (() => unknown)[] = [
      () => leaked.tx.items.get('a'),
      () => leaked.tx.items.size,
      () => leaked.tx.nextId('n'),
      () => leaked.tx.random(),
      () => [...leaked.scan],
      () => leaked.started.next(),
      () => leaked.items.insert({ id: 'z', n: 0 }),
      () => leaked.items.delete('a'),
      () => leaked.items.deleteRange(),
      () => leaked.items.update('a', (row) => row),
      () => store.transact(() => leaked.items.put({ id: 'z', n: 0 })),
    ];
    for (const act of calls) expect(errorOf(act).code, String(act)).toBe('TransactionEnded');
    expect([leaked.tx.at, store.head]).toEqual([1000, 2]);
  });
});

describe('transaction limits', () => {
  it.each<[string, Partial<StoreOptions<typeof tables>>, (tx: Tx) => unknown, object]>([
    [
      'a row larger than rowBytesMax',
      { rowBytesMax: 60 },
      (tx) => tx.items.put({ id: 'x'.repeat(50), n: 1 }),
      { code: 'RowTooLarge', limit: 60, table: 'items' },
    ],
    [
      'a batch of more changes than batchChangesMax',
      { batchChangesMax: 2 },
      (tx) => ['b', 'c', 'd'].map((id) => tx.items.put({ id, n: 1 })),
      { code: 'BatchTooLarge', limit: 2, actual: 3 },
    ],
    [
      'a batch of more bytes than batchBytesMax',
      { batchBytesMax: 300 },
      (tx) => [1, 2, 3].map((n) => tx.items.put({ id: 'x'.repeat(90), n })),
      { code: 'BatchTooLarge', limit: 300 },
    ],
  ])('reject %s, and nothing is appended', (_, limits, act, expected) => {
    const { store, put } = open(limits);
    put('a', 1);
    const error = errorOf(() => store.transact((tx) => void act(tx)));
    expect(error).toMatchObject(expected);
    expect(error.actual).toBeGreaterThan(error.limit!);
    expect([store.head, store.now().items.size]).toEqual([1, 1]);
    store.check();
  });

  it('count a row once if it is written several times', () => {
    const { store } = open({ batchChangesMax: 1 });
    store.transact((tx) => [1, 2, 3].map((n) => tx.items.put({ id: 'a', n })));
    expect(store.now().items.get('a')?.n).toBe(3);
    expect(errorOf(() => open({ batchChangesMax: 0 }).put('a')).code).toBe('BatchTooLarge');
  });
});

describe('pinnedBytesMax', () => {
  it('stops writes while a view pins too much history, and names the view', () => {
    const { store, put } = open({ keep: { batches: 1 }, pinnedBytesMax: 100 });
    put('a', 0);
    const view = store.now({ label: 'report' });
    const error = errorOf(() => {
      for (let n = 1; n < 20; n++) put('a', n);
    });
    expect(error).toMatchObject({ code: 'HistoryFull', holder: 'report', offset: 1, limit: 100 });
    expect(view.items.get('a')?.n).toBe(0);
    view.close();
    expect(put('a', 99).appended).toBeUndefined();
  });
});

describe('the time of a batch', () => {
  it('never decreases, even if the clock does', () => {
    const times = [500, 400, 600.9, -5, 600, 600];
    let reads = 0;
    const { store, put } = open({ clock: () => times[reads]! });
    for (; reads < 5; reads++) put('a', reads);
    expect([1, 2, 3, 4, 5].map((offset) => store.batch(offset).at)).toEqual([500, 500, 600, 600, 600]);
    expect(store.transact((tx) => tx.at).result).toBe(600);
  });

  it.each([NaN, Infinity, -Infinity, undefined])('cannot be %s: a write throws OptionInvalid', (time) => {
    const { store, put } = open({ clock: () => time as number });
    expect(errorOf(() => put('a'))).toMatchObject({ code: 'OptionInvalid' });
    expect([store.head, store.now().items.size]).toEqual([0, 0]);
    store.check();
  });
});

describe('a closed store', () => {
  it('rejects writes and can still be read', () => {
    const { store, put } = open();
    put('a', 1);
    store.close();
    store.close();
    expect(errorOf(() => put('b')).code).toBe('StoreClosed');
    expect([store.now().items.size, store.asOf(0).items.size, store.head, store.batch(1).offset]).toEqual([1, 0, 1, 1]);
  });

  it('discards the transaction whose body closed it', () => {
    const { store, put } = open();
    put('a', 1);
    expect(errorOf(() => store.transact((tx) => [tx.items.put({ id: 'b', n: 1 }), store.close()])).code).toBe(
      'StoreClosed',
    );
    expect([store.head, store.now().items.size]).toEqual([1, 1]);
    store.check();
  });
});

describe('a store', () => {
  it('has a random lineage unless the option sets it', () => {
    const [one, two] = [createStore({ tables }), createStore({ tables })];
    expect(one.lineage).toMatch(/^\w{16,}$/);
    expect(two.lineage).not.toBe(one.lineage);
    expect(open().store.lineage).toBe('here');
  });

  it('is closed at the end of a `using` block', () => {
    let closed;
    {
      using store = open().store;
      store.transact((tx) => tx.items.put({ id: 'a', n: 1 }));
      closed = store;
    }
    expect(errorOf(() => closed.transact((tx) => tx.items.delete('a'))).code).toBe('StoreClosed');
    expect(closed.now().items.size).toBe(1);
  });
});
