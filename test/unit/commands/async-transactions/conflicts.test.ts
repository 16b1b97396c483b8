import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type AsyncTransactOptions, type StoreOptions } from '../../../../src/entries/index.js';
import { concurrently } from '../../../support/async/concurrently.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const items = table(t.strict({ id: t.string, n: t.Int, code: t.string }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], byRoot: { by: ({ n }) => [Math.sqrt(n)] }, byCode: { on: ['code'], unique: true } },
});
const tables = { items };
const events = { Added: t.strict({ n: t.Int }) };
const item = (id: string, n = 0, code = id) => ({ id, n, code });

function open(options: Partial<StoreOptions<typeof tables, typeof events>> = {}) {
  const store = createStore({ tables, events, ...options });
  store.transact((tx) => ['a', 'b', 'c'].map((id, n) => tx.items.insert(item(id, n))));
  return store;
}
type Store = ReturnType<typeof open>;
type Tx = Parameters<Parameters<Store['transactAsync']>[0]>[0];

/** Counts the runs of a body, during the first of which another transaction writes. */
async function runsOf(read: (tx: Tx) => unknown, write: (store: Store) => unknown, store = open()): Promise<number> {
  let runs = 0;
  await store.transactAsync(async (tx) => {
    read(tx);
    await Promise.resolve();
    if (++runs === 1) concurrently(() => write(store));
    await Promise.resolve();
    tx.items.put(item('own', runs, 'own'));
  });
  return runs;
}
const put = (id: string, n: number, code?: string) => (store: Store) =>
  store.transact((tx) => tx.items.put(item(id, n, code)));

describe('transactAsync runs its body again if meanwhile', () => {
  it.each<[string, (tx: Tx) => unknown, (store: Store) => unknown]>([
    ['a row that it got was changed', (tx) => tx.items.get('a'), put('a', 9)],
    ['a row that it missed was inserted', (tx) => tx.items.get('x'), put('x', 9)],
    ['a row was inserted into a range that it scanned', (tx) => tx.items.count('byN', { gte: [5] }), put('x', 9)],
    ['a row left a range that it scanned', (tx) => [...tx.items.scan('byN', { lt: [1] })], put('a', 9)],
    ['a unique key that it looked for was taken', (tx) => tx.items.find('byCode', 'x'), put('d', 9, 'x')],
    ['a unique key that it wrote was taken', (tx) => tx.items.insert(item('x', 0, 'y')), put('d', 9, 'y')],
    ['a primary key that it inserted was taken', (tx) => tx.items.insert(item('x')), put('x', 9, 'z')],
    ['a row that it updated was changed', (tx) => tx.items.update('a', { n: 7 }), put('a', 9)],
    ['a row that it could not delete was inserted', (tx) => tx.items.delete('x'), put('x', 9)],
    ['a row was inserted into a range that it deleted', (tx) => tx.items.deleteRange('byN', { gte: [2] }), put('x', 9)],
    ['the size of a table that it asked for changed', (tx) => tx.items.size, put('x', 9)],
    [
      'a stream that it read has new events',
      (tx) => tx.stream('s').head,
      (store) => store.transact((tx) => tx.emit('Added', { n: 1 }, { stream: 's' })),
    ],
    [
      'a stream that it appended to has new events',
      (tx) => tx.emit('Added', { n: 1 }, { stream: 's' }),
      (store) => store.transact((tx) => tx.emit('Added', { n: 1 }, { stream: 's' })),
    ],
    ['an index was dropped', (tx) => tx.items.count('byN'), (store) => store.dropIndex('items', 'byN')],
    [
      'an index was dropped that has no key for a newer row',
      (tx) => tx.items.count('byRoot'),
      (store) => put('x', -1)(store.dropIndex('items', 'byRoot') as never),
    ],
    ['a table was added', (tx) => tx.items.size, (store) => store.addTable('more', items)],
  ])('%s', async (_, read, write) => {
    // Without the index or with the row in place, the second run may be refused.
    const runs = runsOf((tx) => {
      try {
        read(tx);
      } catch (error) {
        expect(error).toMatchObject({ code: expect.stringMatching(/UniqueViolation|IndexDropped/) as string });
      }
    }, write);
    expect(await runs).toBe(2);
  });

  it.each<[string, (tx: Tx) => unknown, (store: Store) => unknown]>([
    ['another row was changed', (tx) => tx.items.get('a'), put('b', 9)],
    ['a row was inserted outside its range', (tx) => tx.items.count('byN', { lt: [2] }), put('x', 9)],
    ['a row was inserted behind where its scan ended', (tx) => tx.items.first('byN'), put('x', 9)],
    ['a row that it replaced without reading it was changed', (tx) => tx.items.put(item('a', 5)), put('a', 9)],
    ['another unique key was taken', (tx) => tx.items.insert(item('x', 0, 'y')), put('d', 9, 'z')],
    [
      'events were emitted to another stream',
      (tx) => tx.stream('s').head,
      (store) => store.transact((tx) => tx.emit('Added', { n: 1 }, { stream: 'other' })),
    ],
  ])('but not if %s', async (_, read, write) => {
    expect(await runsOf(read, write)).toBe(1);
  });

  it('a stream was appended to before the body read it for the first time', async () => {
    const store = open();
    let runs = 0;
    const { result } = await store.transactAsync(async (tx) => {
      runs++;
      await Promise.resolve();
      if (runs === 1) concurrently(() => store.transact((other) => other.emit('Added', { n: 1 }, { stream: 's' })));
      return tx.emit('Added', { n: 2 }, { stream: 's' }).position;
    });
    expect([runs, result]).toEqual([2, 2]);
  });
});

describe('a transaction that conflicts each time', () => {
  const conflicting = (store: Store, options: AsyncTransactOptions<typeof tables>) => {
    const runs: number[] = [];
    const done = store.transactAsync(async (tx) => {
      runs.push(tx.items.getOrThrow('a').n);
      await Promise.resolve();
      concurrently(() =>
        store.transact((other) => other.items.update('a', ({ id, n, code }) => ({ id, n: n + 1, code }))),
      );
      tx.items.delete('b');
    }, options);
    return { done, runs };
  };

  it('rejects after its last run, and names what has changed', async () => {
    const store = open();
    const { done, runs } = conflicting(store, { retry: { times: 2, firstMs: 0 } });
    await expect(done).rejects.toMatchObject({
      code: 'Conflict',
      table: 'items',
      key: ['a'],
      offset: 4,
      message:
        'what the body had read changed before its commit, in each of 3 runs; last, batch 4 changed items "a" ' +
        '(update). Read less, await less, or raise retry.times',
    });
    expect([runs, store.head, store.now().items.has('b')]).toEqual([[0, 1, 2], 4, true]);
  });

  it('can be limited to one run', async () => {
    const { done, runs } = conflicting(open(), { retry: { times: 0 } });
    await expect(done).rejects.toThrow('in its only run; last, batch 2 changed');
    expect(runs).toEqual([0]);
  });
});

describe('concurrent asynchronous transactions', () => {
  it('do not lose updates, and do not make others wait', async () => {
    const store = open();
    const add = () =>
      store.transactAsync(
        async (tx) => {
          const { n } = tx.items.getOrThrow('a');
          await new Promise((resolve) => setTimeout(resolve, 1));
          tx.items.update('a', { n: n + 1 });
        },
        { retry: { times: 1000, firstMs: 1 } },
      );
    const all = Array.from({ length: 12 }, add);
    put('b', 77)(store);
    expect(store.read((db) => db.items.get('b')?.n)).toBe(77);
    await Promise.all(all);
    expect(store.read((db) => db.items.get('a')?.n)).toBe(12);
    expect(store.holders()).toEqual([]);
  });
});
