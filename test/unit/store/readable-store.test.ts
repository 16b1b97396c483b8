import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string }), { primaryKey: 'id' });

function open() {
  const store = createStore({ tables: { items }, lineage: 'here' });
  store.transact((tx) => tx.items.put({ id: 'a' }));
  return store;
}
type Store = ReturnType<typeof open>;
/** A store as untyped code sees it. */
type UntypedStore = { readonly [name in keyof Store]: (...args: unknown[]) => unknown };

describe('store.batch', () => {
  it('returns the batch that subscribers received', () => {
    const store = open();
    const received: unknown[] = [];
    store.changes({ from: 1 }).subscribe((batch) => received.push(batch));
    store.transact((tx) => tx.items.put({ id: 'b' }));
    expect([store.batch(1), store.batch({ lineage: 'here', offset: 2 })]).toEqual(received);
  });

  it.each<[unknown, string]>([
    [2, 'OffsetInFuture'],
    [-1, 'OffsetInvalid'],
    ['1', 'OffsetInvalid'],
    [null, 'OffsetInvalid'],
    [{ lineage: 'there', offset: 1 }, 'LineageChanged'],
  ])('rejects the offset %j', (offset, code) => {
    expect(errorOf(() => open().batch(offset as number)).code).toBe(code);
  });
});

describe('a store method', () => {
  const calls: [string, (store: UntypedStore) => unknown][] = [
    ['transact without a body', (store) => store.transact()],
    ['transact with an object as the body', (store) => store.transact({ put: 1 })],
    ['transact with null as options', (store) => store.transact(() => 1, null)],
    ['transact with a string as options', (store) => store.transact(() => 1, 'id')],
    ['transact with a misspelt option', (store) => store.transact(() => 1, { expected: 1 })],
    ['with without a body', (store) => store.with()],
    ['read without a query', (store) => store.read()],
    ['read with a string as the query', (store) => store.read('items')],
    ['snapshotThenFollow without a query', (store) => store.snapshotThenFollow()],
    ['live without a query', (store) => store.live()],
    ['live with null as options', (store) => store.live(() => 1, null)],
    ['live with a misspelt option', (store) => store.live(() => 1, { equals: Object.is })],
    ['live with true as `equal`', (store) => store.live(() => 1, { equal: true })],
    ['now with a string as options', (store) => store.now('mine')],
    ['now with null as options', (store) => store.now(null)],
    ['asOf with a misspelt option', (store) => store.asOf(1, { name: 'mine' })],
    ['changes with null as options', (store) => store.changes(null)],
    ['changes with a number as options', (store) => store.changes(1)],
    ['follow with null as options', (store) => store.follow(null)],
    ['follow with a misspelt option', (store) => store.follow({ fron: 1 })],
  ];
  it.each(calls)('rejects invalid arguments: %s', (_, call) => {
    const store = open();
    const error = errorOf(() => call(store as unknown as UntypedStore));
    expect(error.code).toBe('OptionInvalid');
    expect(error.message).toMatch(/give|use|takes|no option|must/);
    expect([store.head, store.holders()]).toEqual([1, []]);
  });

  it('rejects invalid options of waitFor', async () => {
    const store = open() as unknown as UntypedStore;
    await expect(store.waitFor(1, null)).rejects.toMatchObject({ code: 'OptionInvalid' });
    await expect(store.waitFor(9, { timeout: 5 })).rejects.toMatchObject({ code: 'OptionInvalid' });
  });
});
