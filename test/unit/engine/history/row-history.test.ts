import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type StoreOptions } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { fill, filled } from '../../../support/stores/history-window.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const routes = table(t.strict({ host: t.string, path: t.string }), { primaryKey: ['host', 'path'] });
const tables = { items, routes };

/** A store whose clock advances only when the test sets it. */
function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const time = { now: 100 };
  const store = createStore({ tables, clock: () => time.now, ...options });
  return { store, time, put: (id: string, n: number) => store.transact((tx) => tx.items.put({ id, n })).offset };
}

describe('store.history', () => {
  it('returns every change of a row, with the id, time and meta of its batch', () => {
    const { store, time, put } = open();
    const write = (n: number, actor: string) => {
      time.now += 5;
      store.transact((tx) => (n === 0 ? tx.items.delete('a') : tx.items.put({ id: 'a', n })), {
        meta: { actor },
        id: actor,
      });
    };
    write(1, 'ada');
    put('b', 1);
    write(2, 'bob');
    write(0, 'cyd');
    write(4, 'dan');
    const changes = store.history('items', 'a');
    expect(changes.map(({ offset, at, kind, before, after }) => [offset, at, kind, before?.n, after?.n])).toEqual([
      [1, 105, 'insert', undefined, 1],
      [3, 110, 'update', 1, 2],
      [4, 115, 'delete', 2, undefined],
      [5, 120, 'insert', undefined, 4],
    ]);
    const actors = ['ada', 'bob', 'cyd', 'dan'];
    expect(changes.map(({ id, meta }) => [id, meta.actor])).toEqual(actors.map((actor) => [actor, actor]));
  });

  it('omits changes that their transaction reverted, even if an iterator saw them', () => {
    const { store, put } = open();
    put('a', 1);
    store.transact((tx) => {
      for (const n of [2, 1]) {
        tx.items.put({ id: 'a', n });
        tx.items.scan();
      }
      tx.items.put({ id: 'b', n: 1 });
    });
    expect(store.history('items', 'a').map(({ offset }) => offset)).toEqual([1]);
  });

  it('can start at the oldest batch, whose change includes the row before it', () => {
    const { store, put } = open({ keep: { batches: 2 } });
    for (let n = 1; n <= 5; n++) put('a', n);
    expect(
      store.history('items', 'a', { from: 4 }).map(({ offset, before, after }) => [offset, before?.n, after?.n]),
    ).toEqual([
      [4, 3, 4],
      [5, 4, 5],
    ]);
    store.compact(6);
    expect(store.history('items', 'a', { from: 6 })).toEqual([]);
  });

  it.each<[string, unknown]>([
    ['items', 'never inserted'],
    ['routes', ['h', '/']],
  ])('is empty for a row that never existed: %j %j', (name, key) => {
    expect(open().store.history(name as 'items', key as string)).toEqual([]);
  });

  it.each<[string, unknown, string]>([
    ['nothing', 'a', 'OptionInvalid'],
    ['toString', 'a', 'OptionInvalid'],
    ['items', NaN, 'KeyInvalid'],
    ['items', ['a'], 'KeyInvalid'],
    ['items', undefined, 'KeyInvalid'],
    ['routes', 'h', 'KeyInvalid'],
    ['routes', ['h'], 'KeyInvalid'],
    ['routes', ['h', '/', 'x'], 'KeyInvalid'],
  ])('rejects %j %j with %s', (name, key, code) => {
    expect(errorOf(() => open().store.history(name as 'items', key as string)).code).toBe(code);
  });

  it('covers all retained batches, also those older than history.batches', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    store.transact((tx) => tx.items.delete('i3'));
    fill(store, 20);
    const changes = store
      .history('items', 'i3')
      .map(({ offset, kind, before, after }) => [offset, kind, before?.n, after?.n]);
    expect(changes.slice(0, 2)).toEqual([
      [3, 'insert', undefined, 3],
      [13, 'update', 3, 13],
    ]);
    expect(changes.slice(-3)).toEqual([
      [101, 'delete', 93, undefined],
      [103, 'insert', undefined, 103],
      [113, 'update', 103, 113],
    ]);
    expect(changes.map(([offset]) => offset)).toEqual([3, 13, 23, 33, 43, 53, 63, 73, 83, 93, 101, 103, 113]);
    expect(store.history('items', 'never')).toEqual([]);
  });
});
