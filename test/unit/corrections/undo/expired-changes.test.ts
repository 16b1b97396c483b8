import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const locks = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
const Item = t.strict({ id: t.string, lock: t.union([t.string, t.null]), text: t.string });
const referring = (onDelete: 'cascade' | 'setNull') =>
  table(Item, { primaryKey: 'id', references: { lock: { fields: ['lock'], to: () => locks, onDelete } } });
const tables = { locks, carts: referring('cascade'), users: referring('setNull') };

/** A store with the lock `a`, which has expired, and a cart and a user that refer to it. */
function open() {
  let now = 0;
  const store = createStore({ tables, clock: () => now, expiry: 'transactions' });
  store.transact((tx) => {
    tx.locks.insert({ id: 'a', until: 10 });
    tx.carts.insert({ id: 'c', lock: 'a', text: 'old' });
    tx.users.insert({ id: 'u', lock: 'a', text: 'old' });
  });
  now = 10;
  return store;
}

describe('undo of a batch in which rows expired', () => {
  it('succeeds whatever has become of them and of the rows that referred to them', () => {
    const store = open();
    const { offset } = store.transact((tx) => tx.users.insert({ id: 'v', lock: null, text: '' }));
    store.transact((tx) => {
      tx.locks.insert({ id: 'a', until: 20 });
      tx.carts.insert({ id: 'c', lock: 'a', text: 'new' });
      tx.users.update('u', { text: 'new' });
    });
    expect(store.undo(offset).changes).toMatchObject([{ table: 'users', key: 'v', kind: 'delete' }]);
    store.check();
  });

  it('reverts the update of a row, but keeps the null that the expiry set in its reference', () => {
    const store = open();
    const { offset } = store.transact((tx) => tx.users.update('u', { text: 'new' }));
    store.transact((tx) => tx.locks.insert({ id: 'a', until: 20 }));
    store.undo(offset);
    expect(store.now().users.get('u')).toEqual({ id: 'u', lock: null, text: 'old' });
  });

  it('deletes a row that took the key of an expired one, but no later row that refers to it', () => {
    const store = open();
    const { offset } = store.transact((tx) => tx.locks.insert({ id: 'a', until: 20 }));
    const later = store.transact((tx) => tx.carts.insert({ id: 'd', lock: 'a', text: '' }));
    expect(errorOf(() => store.undo(offset))).toMatchObject({ reason: 'ReferenceViolation' });
    store.undo(later.offset);
    expect(store.undo(offset).changes).toMatchObject([{ table: 'locks', kind: 'delete' }]);
  });

  it('restores rows that were not expired, because the clock had jumped', () => {
    let now = Date.now();
    const store = createStore({ tables, clock: () => now, onError: () => {} });
    const lock = store.transact((tx) => tx.locks.insert({ id: 'a', until: now + 3_600_000 })).result;
    now += 86_400_000;
    store.undo(store.transact((tx) => tx.locks.delete('a')).offset);
    expect(store.now().locks.get('a')).toEqual(lock);
    store.close();
  });
});

it('undo succeeds if its own batch deletes the row by cascade from an expired parent', () => {
  let now = 0;
  const store = createStore({ tables, clock: () => now, expiry: 'transactions' });
  store.transact((tx) => tx.locks.insert({ id: 'a', until: 10 }));
  const { offset } = store.transact((tx) => tx.carts.insert({ id: 'c', lock: 'a', text: '' }));
  now = 10;
  store.undo(offset);
  expect(store.read((db) => [db.locks.size, db.carts.size])).toEqual([0, 0]);
});

it.each([1, 40])('undo skips %i rows deleted by cascade when their parent expired and its key was reused', (count) => {
  let now = 0;
  const store = createStore({ tables, clock: () => now, expiry: 'transactions' });
  store.transact((tx) => tx.locks.insert({ id: 'a', until: 10 }));
  const insert = (prefix: string) =>
    store.transact((tx) => {
      for (let i = 0; i < count; i++) tx.carts.insert({ id: `${prefix}${i}`, lock: 'a', text: '' });
    }).offset;
  const [expired, deleted] = [insert('c'), insert('d')];
  store.transact((tx) => tx.carts.delete('d0'));
  now = 10;
  store.transact((tx) => tx.locks.insert({ id: 'a', until: 20 }));
  expect(store.undo(expired).changes).toEqual([]);
  expect(errorOf(() => store.undo(deleted)).rows).toMatchObject([{ key: ['d0'] }]);
});
