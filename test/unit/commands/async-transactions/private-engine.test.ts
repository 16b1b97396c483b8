import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { Engine } from '../../../../src/engine/tables/engine.js';
import { createStore, table } from '../../../../src/entries/index.js';

const users = table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' });
const open = () => createStore({ tables: { users } });

it('transactions that follow each other create their private table once, and find it empty', async () => {
  const store = open();
  const addTable = vi.spyOn(Engine.prototype, 'addTable');
  onTestFinished(() => addTable.mockRestore());
  const failing = store.transactAsync((tx) => {
    tx.users.insert({ id: 9, name: 'eve' });
    throw new RangeError('abort');
  });
  await expect(failing).rejects.toThrow(RangeError);
  for (const id of [1, 2]) {
    const { result } = await store.transactAsync((tx) => [tx.users.insert({ id, name: 'ada' }), ...tx.users.scan()]);
    expect(result.map((row) => row.id)).toEqual([id, id]);
    store.transact((tx) => tx.users.delete(id));
  }
  expect(addTable).toHaveBeenCalledTimes(1);
});

it('concurrent transactions do not share their writes', async () => {
  const store = open();
  await store.transactAsync((tx) => tx.users.insert({ id: 0, name: 'ada' }));
  const insert = (id: number) =>
    store.transactAsync(async (tx) => {
      tx.users.insert({ id, name: 'bob' });
      await Promise.resolve();
      return id === 1 && tx.users.has(2);
    });
  expect(await Promise.all([1, 2].map(insert))).toMatchObject([{ result: false }, { result: false }]);
});

it('a scan of an ended transaction cannot read the writes of the next one', async () => {
  const store = open();
  let rows: Iterable<unknown> = [];
  await store.transactAsync((tx) => {
    tx.users.insert({ id: 0, name: 'ada' });
    rows = tx.users.scan();
  });
  await store.transactAsync((tx) => {
    tx.users.insert({ id: 1, name: 'bob' });
    expect(() => [...rows]).toThrow('has ended');
  });
});

it('the private table follows an index that is added or dropped', async () => {
  const store = open();
  const insertTwins = (id: number) =>
    store.transactAsync((tx) => {
      tx.users.insert({ id, name: `${id}` });
      try {
        tx.users.insert({ id: -id, name: `${id}` });
        return tx.users.delete(-id);
      } catch {
        return false;
      }
    });
  expect((await insertTwins(1)).result).toBe(true);
  await store.addIndex('users', 'byName', { on: ['name'], unique: true });
  expect((await insertTwins(2)).result).toBe(false);
  store.dropIndex('users', 'byName' as never);
  expect((await insertTwins(3)).result).toBe(true);
});
