import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type Transaction } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const sessions = table(t.strict({ id: t.string, user: t.string, until: t.number }), {
  primaryKey: 'id',
  expires: 'until',
  indexes: { byUser: { on: ['user'], unique: true } },
});
const Cart = t.strict({ id: t.Int, session: t.union([t.string, t.null]) });
const carts = table(Cart, {
  primaryKey: 'id',
  indexes: { bySession: { on: ['session'], unique: true } },
  references: { session: { fields: ['session'], to: () => sessions, onDelete: 'setNull' } },
});
const visits = table(Cart, {
  primaryKey: 'id',
  references: { session: { fields: ['session'], to: () => sessions, onDelete: 'cascade' } },
});
const tables = { sessions, carts, visits };
const stuck = { code: 'RowInvalid', reason: 'ExpiredRowStuck', table: 'sessions', key: ['s1'] };

/** From 10 on, `s1` has expired, and its cart cannot get null, which another one has. */
function open(now = 10) {
  const clock = { now: 0 };
  const store = createStore({ tables, clock: () => clock.now, expiry: 'transactions', onError: () => {} });
  store.transact((tx) => {
    tx.sessions.insert({ id: 's1', user: 'ada', until: 10 });
    tx.sessions.insert({ id: 's2', user: 'bob', until: 99 });
    tx.carts.insert({ id: 0, session: null });
    tx.carts.insert({ id: 1, session: 's1' });
  });
  clock.now = now;
  return { store, clock };
}

type Body = (tx: Pick<Transaction<typeof tables>, keyof typeof tables>) => unknown;

describe('an expired row that cannot be deleted', () => {
  it.each<[string, Body]>([
    ['get', (tx) => tx.sessions.get('s1')],
    ['has', (tx) => tx.sessions.has('s1')],
    ['find', (tx) => tx.sessions.find('byUser', 'ada')],
    ['first', (tx) => tx.sessions.first('byUser')],
    ['a scan', (tx) => [...tx.sessions.scan()]],
    ['count', (tx) => tx.sessions.count('byUser', { lt: ['b'] })],
    ['size', (tx) => tx.sessions.size],
    ['update', (tx) => tx.sessions.update('s1', { until: 99 })],
    ['a new reference', (tx) => tx.visits.insert({ id: 1, session: 's1' })],
  ])('is not found by %s', async (_, body) => {
    const { store } = open();
    expect(errorOf(() => store.transact(body))).toMatchObject(stuck);
    await expect(store.transactAsync(body)).rejects.toMatchObject(stuck);
  });

  it('fails an asynchronous transaction that has read it before it expired', async () => {
    const { store, clock } = open(9);
    const read = store.transactAsync(async (tx) => {
      tx.sessions.get('s1');
      clock.now = await Promise.resolve(10);
      tx.visits.insert({ id: 1, session: null });
    });
    await expect(read).rejects.toMatchObject(stuck);
  });

  it('reruns an asynchronous body that caught the read error, if the row is deleted meanwhile', async () => {
    const { store } = open();
    const read = store.transactAsync(async (tx) => {
      const found = await Promise.resolve()
        .then(() => tx.sessions.has('s1'))
        .catch(() => 'refused');
      tx.visits.insert({ id: 1, session: null });
      return found;
    });
    store.transact((tx) => tx.carts.delete(0));
    expect((await read).result).toBe(false);
  });

  it('is found by an asynchronous body after a restore to a state in which it has not expired', async () => {
    const { store } = open(0);
    store.transact((tx) => tx.sessions.update('s1', { until: 99 }));
    const bytes = await store.snapshot().toBytes();
    store.transact((tx) => tx.sessions.update('s1', { until: 0 }));
    expect(errorOf(() => store.transact((tx) => tx.sessions.get('s1')))).toMatchObject(stuck);
    await store.restore(bytes);
    expect((await store.transactAsync((tx) => tx.sessions.get('s1'))).result).toMatchObject({ until: 99 });
  });

  it('is found by an asynchronous body after the clock is set back to before its expiry', async () => {
    const { store, clock } = open();
    expect(errorOf(() => store.transact((tx) => tx.sessions.get('s1')))).toMatchObject(stuck);
    clock.now = 9;
    expect((await store.transactAsync((tx) => tx.sessions.has('s1'))).result).toBe(true);
  });

  it('does not block reads and writes of other rows, and is deleted as soon as that is possible', () => {
    const { store } = open();
    store.transact((tx) => {
      expect([...tx.sessions.scan('byUser', { gte: ['b'] })]).toEqual([tx.sessions.get('s2')]);
      tx.visits.insert({ id: 1, session: 's2' });
      tx.carts.delete(0);
    });
    expect(store.transact((tx) => tx.sessions.get('s1')).result).toBeUndefined();
  });
});
