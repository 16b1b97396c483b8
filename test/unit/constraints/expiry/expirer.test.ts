import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, projection, table, type MemoirError } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const locks = table(t.strict({ name: t.string, owner: t.string, until: t.number }), {
  primaryKey: 'name',
  expires: 'until',
});
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });

/** A store with locks until 10 and 20, and a clock that stands at 0. */
function open({ isTimed = false } = {}) {
  const clock = { now: 0 };
  const store = createStore({
    tables: { locks, notes },
    clock: () => clock.now,
    expiry: isTimed ? 'timer' : 'transactions',
  });
  store.transact((tx) => {
    tx.locks.insert({ name: 'a', owner: 'ada', until: 10 });
    tx.locks.insert({ name: 'b', owner: 'bob', until: 20 });
  });
  return { store, clock };
}

describe('a transaction', () => {
  it.each([
    [9, ['a', 'b']],
    [10, ['b']],
    [20, []],
  ])('at %i finds the rows %j', (now, names) => {
    const { store, clock } = open();
    clock.now = now;
    const { result } = store.transact((tx) => [...tx.locks.scan()].map(({ name }) => name));
    expect(result).toEqual(names);
  });

  it('has the deletions in its batch, before its own changes', () => {
    const { store, clock } = open();
    clock.now = 10;
    const { changes, offset } = store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    expect(changes.map(({ table: name, kind, key }) => [name, kind, key])).toEqual([
      ['locks', 'delete', 'a'],
      ['notes', 'insert', 'n1'],
    ]);
    expect(offset).toBe(2);
  });

  it('can insert a row with the key of an expired one', () => {
    const { store, clock } = open();
    clock.now = 10;
    const { changes } = store.transact((tx) => tx.locks.insert({ name: 'a', owner: 'eve', until: 30 }));
    expect(changes).toMatchObject([{ kind: 'update', before: { owner: 'ada' }, after: { owner: 'eve' } }]);
  });

  it('that throws deletes no expired rows, and the next transaction deletes them', () => {
    const { store, clock } = open();
    clock.now = 10;
    const fail = () =>
      store.transact((tx) => {
        throw new Error(`found ${tx.locks.size}`);
      });
    expect(fail).toThrow('found 1');
    expect([store.head, store.now().locks.size]).toEqual([1, 2]);
    expect(store.transact((tx) => tx.notes.insert({ id: 'n1' })).changes).toHaveLength(2);
  });

  it('that changes nothing appends no batch', () => {
    const { store, clock } = open();
    clock.now = 10;
    const { appended, result } = store.transact((tx) => tx.locks.size, { id: 'x', evenEmpty: false });
    expect([appended, result, store.head, store.batchOf('x')]).toEqual([false, 1, 1, undefined]);
    expect(store.transact(() => undefined, { evenEmpty: true }).changes).toHaveLength(1);
  });

  it('that is a dry run finds no expired rows and deletes none', () => {
    const { store, clock } = open();
    clock.now = 10;
    const { result, changes, violations } = store.with((tx) => tx.locks.size);
    expect([result, changes.length, violations, store.now().locks.size]).toEqual([1, 1, [], 2]);
  });

  it('that expects the head fails if rows have expired since, and then succeeds', () => {
    const { store, clock } = open();
    const { head } = store;
    clock.now = 10;
    const insert = (expected: number) =>
      store.transact((tx) => tx.notes.insert({ id: 'n1' }), { expect: expected }).offset;
    expect(errorOf(() => insert(head))).toMatchObject({ code: 'Conflict', requested: 1, head: 2 });
    expect(insert(store.head)).toBe(3);
  });

  it('can follow one in which `onError` has recorded a jump of the clock', () => {
    let now = Date.now();
    const store = createStore({
      tables: { locks, notes },
      // Each look at the clock takes a millisecond.
      clock: () => now++,
      onError: (error) => {
        const { reason } = error as MemoirError;
        if (reason === 'ClockJumped') store.transact((tx) => tx.notes.insert({ id: reason }));
      },
    });
    store.transact((tx) => tx.locks.insert({ name: 'a', owner: 'ada', until: tx.at + 1000 }));
    now += 86_400_000;
    store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    expect([...store.now().notes.scan()]).toEqual([{ id: 'ClockJumped' }, { id: 'n1' }]);
  });

  it('can use the quota that expired rows have freed', () => {
    const clock = { now: 0 };
    const seats = table(t.strict({ id: t.Int, until: t.number }), {
      primaryKey: 'id',
      expires: 'until',
      limits: { rows: 2 },
    });
    const limited = createStore({ tables: { seats }, clock: () => clock.now, expiry: 'transactions' });
    const insert = (id: number) => limited.transact((tx) => tx.seats.insert({ id, until: 10 * id }));
    [1, 2].forEach(insert);
    expect(errorOf(() => insert(3)).reason).toBe('QuotaExceeded');
    clock.now = 10;
    expect(insert(3).changes).toHaveLength(2);
  });

  it('does not count the deletion of expired rows against its limits', () => {
    const clock = { now: 0 };
    const limits = { batchChangesMax: 1, batchBytesMax: 100 };
    const store = createStore({ tables: { locks, notes }, clock: () => clock.now, expiry: 'transactions', ...limits });
    for (const name of ['a', 'b', 'c']) store.transact((tx) => tx.locks.insert({ name, owner: 'ada', until: 1 }));
    clock.now = 1;
    expect(store.transact((tx) => tx.notes.insert({ id: 'n1' })).changes).toHaveLength(4);
  });
});

describe('a row', () => {
  it('can have a Date, or no time', () => {
    const clock = { now: 0 };
    const Row = t.intersection([t.strict({ id: t.string }), t.partial({ until: t.union([date, t.null]) })]);
    const rows = table(Row, { primaryKey: 'id', expires: 'until' });
    const store = createStore({ tables: { rows }, clock: () => clock.now, expiry: 'transactions' });
    store.transact((tx) => {
      tx.rows.insert({ id: 'a', until: new Date(5) });
      tx.rows.insert({ id: 'b', until: null });
      tx.rows.insert({ id: 'c' });
      tx.rows.insert({ id: 'd', until: new Date(6) });
    });
    clock.now = 5;
    expect(store.transact((tx) => [...tx.rows.scan()].map(({ id }) => id)).result).toEqual(['b', 'c', 'd']);
    clock.now = 1e15;
    expect(store.transact((tx) => [...tx.rows.scan()].map(({ id }) => id)).result).toEqual(['b', 'c']);
  });

  it('remains if its expiry is extended in time', () => {
    const { store, clock } = open();
    clock.now = 9;
    store.transact((tx) => tx.locks.update('a', { until: 100 }));
    clock.now = 50;
    expect(store.transact((tx) => tx.locks.get('a')?.owner).result).toBe('ada');
  });

  it('applies onDelete to the rows that refer to it when it expires', () => {
    const clock = { now: 0 };
    const Cart = t.strict({ id: t.string, lock: t.union([t.string, t.null]) });
    const references = (onDelete: 'cascade' | 'setNull') => ({
      lock: { fields: ['lock'], to: () => locks, onDelete } as const,
    });
    const carts = table(Cart, { primaryKey: 'id', references: references('cascade') });
    const users = table(Cart, { primaryKey: 'id', references: references('setNull') });
    const store = createStore({ tables: { locks, carts, users }, clock: () => clock.now, expiry: 'transactions' });
    store.transact((tx) => {
      tx.locks.insert({ name: 'a', owner: 'ada', until: 10 });
      tx.carts.insert({ id: 'c1', lock: 'a' });
      tx.users.insert({ id: 'u1', lock: 'a' });
    });
    clock.now = 10;
    store.transact((tx) => {
      expect([tx.carts.size, tx.users.get('u1')]).toEqual([0, { id: 'u1', lock: null }]);
      tx.users.insert({ id: 'u2', lock: null });
    });
    store.check();
  });

  it('that cannot be deleted remains, and is reported once', () => {
    const clock = { now: 0 };
    const errors: unknown[] = [];
    const User = t.strict({ id: t.string, lock: t.union([t.string, t.null]) });
    const users = table(User, {
      primaryKey: 'id',
      indexes: { byLock: { on: ['lock'], unique: true } },
      references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'setNull' } },
    });
    const store = createStore({ tables: { locks, users }, clock: () => clock.now, onError: (e) => errors.push(e) });
    store.transact((tx) => {
      for (const name of ['a', 'b']) tx.locks.insert({ name, owner: 'ada', until: 10 });
      tx.users.insert({ id: 'u1', lock: 'a' });
      tx.users.insert({ id: 'u2', lock: null });
    });
    clock.now = 10;
    const insert = (id: string) => store.transact((tx) => void tx.users.insert({ id, lock: 'a' }));
    for (const id of ['u3', 'u4']) expect(errorOf(() => insert(id)).code).toBe('UniqueViolation');
    store.transact((tx) => tx.users.delete('u2'));
    expect(store.now().locks.size).toBe(1);
    expect(errors).toMatchObject([{ code: 'RowInvalid', table: 'locks', key: ['a'] }]);
    expect(store.transact((tx) => tx.locks.size).result).toBe(0);
  });
});

describe('projections', () => {
  it('fold the deletions', () => {
    const clock = { now: 0 };
    const held = projection({
      name: 'held',
      sources: { locks },
      tables: { counts: table(t.strict({ owner: t.string, n: t.Int }), { primaryKey: 'owner' }) },
      on: {
        changes: {
          locks: (tx, { before, after }) => {
            for (const [row, by] of [[before, -1] as const, [after, 1] as const]) {
              if (row !== undefined) tx.counts.put({ owner: row.owner, n: (tx.counts.get(row.owner)?.n ?? 0) + by });
            }
          },
        },
      },
    });
    const store = createStore({ tables: { locks }, projections: [held], clock: () => clock.now });
    store.transact((tx) => tx.locks.insert({ name: 'a', owner: 'ada', until: 10 }));
    clock.now = 10;
    store.transact((tx) => tx.locks.insert({ name: 'b', owner: 'bob', until: 20 }));
    expect([...store.now().counts.scan()].map(({ n }) => n)).toEqual([0, 1]);
  });
});

describe('undo', () => {
  it('does not bring expired rows back', () => {
    const { store, clock } = open();
    clock.now = 10;
    const { offset } = store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    const { changes } = store.undo(offset, { compensate: (tx) => expect(tx.locks.size).toBe(1) });
    expect(changes).toMatchObject([{ table: 'notes', kind: 'delete' }]);
  });

  it('of an insertion succeeds if the row has expired since', () => {
    const { store, clock } = open();
    const { offset } = store.transact((tx) => {
      tx.notes.insert({ id: 'n1' });
      tx.locks.insert({ name: 'c', owner: 'eve', until: 5 });
    });
    clock.now = 7;
    store.transact((tx) => tx.notes.insert({ id: 'n2' }));
    expect(store.now().locks.size).toBe(2);
    expect(store.undo(offset).changes).toMatchObject([{ table: 'notes' }]);
    expect(store.now().locks.size).toBe(2);
  });

  it('does not restore rows that an expiry has deleted by cascade', () => {
    const clock = { now: 0 };
    const carts = table(t.strict({ id: t.string, lock: t.string }), {
      primaryKey: 'id',
      references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'cascade' } },
    });
    const store = createStore({ tables: { locks, carts, notes }, clock: () => clock.now, expiry: 'transactions' });
    store.transact((tx) => {
      tx.locks.insert({ name: 'a', owner: 'ada', until: 10 });
      tx.carts.insert({ id: 'c1', lock: 'a' });
    });
    clock.now = 10;
    const { offset, changes } = store.transact((tx) => tx.notes.insert({ id: 'n1' }));
    expect(changes).toHaveLength(3);
    expect(store.undo(offset).changes).toMatchObject([{ table: 'notes' }]);
  });
});

describe('undo of a batch whose rows were deleted with an expired one', () => {
  const notesOf = table(t.strict({ id: t.string, cart: t.string, text: t.string }), {
    primaryKey: 'id',
    references: { cart: { fields: ['cart'], to: () => carts, onDelete: 'cascade' } },
  });
  const carts = table(t.strict({ id: t.string, lock: t.string }), {
    primaryKey: 'id',
    references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'cascade' } },
  });

  /** A store with the cart `c1` and its note `n1`, which end with the lock `a` at 10. */
  function openCarts() {
    const clock = { now: 0 };
    const tables = { locks, carts, notesOf };
    const store = createStore({ tables, clock: () => clock.now, expiry: 'transactions' });
    store.transact((tx) => tx.locks.insert({ name: 'a', owner: 'ada', until: 10 }));
    store.transact((tx) => tx.locks.insert({ name: 'b', owner: 'bob', until: 99 }));
    store.transact((tx) => [
      tx.carts.insert({ id: 'c1', lock: 'a' }),
      tx.notesOf.insert({ id: 'n1', cart: 'c1', text: 'old' }),
    ]);
    const idsNow = () => store.read((db) => [...db.carts.scan(), ...db.notesOf.scan()].map(({ id }) => id));
    return { store, clock, idsNow };
  }

  it('succeeds for an insertion and for an update, and brings none of them back', () => {
    const { store, clock, idsNow } = openCarts();
    const { offset } = store.transact((tx) => tx.notesOf.update('n1', { text: 'new' }));
    clock.now = 10;
    store.transact((tx) => tx.locks.update('b', { owner: 'eve' }));
    expect(idsNow()).toEqual([]);
    expect([store.undo(offset).changes, store.undo(3).changes, idsNow()]).toEqual([[], [], []]);
    store.check();
  });

  it('restores a row if it referred to another, unexpired parent before that batch', () => {
    const { store, clock, idsNow } = openCarts();
    store.transact((tx) => tx.carts.update('c1', { lock: 'b' }));
    const { offset } = store.transact((tx) => tx.carts.update('c1', { lock: 'a' }));
    clock.now = 10;
    store.transact((tx) => tx.locks.update('b', { owner: 'eve' }));
    store.undo(offset);
    expect(idsNow()).toEqual(['c1']);
  });

  it('is refused if a row was deleted for another reason', () => {
    const { store, clock } = openCarts();
    store.transact((tx) => tx.notesOf.delete('n1'));
    clock.now = 10;
    store.transact((tx) => tx.locks.update('b', { owner: 'eve' }));
    expect(errorOf(() => store.undo(3))).toMatchObject({ code: 'Conflict', rows: [{ table: 'notesOf' }] });
  });
});

describe('many rows that expire at once', () => {
  const insertMany = (store: ReturnType<typeof open>['store'], count: number) =>
    store.transact((tx) => {
      for (let i = 0; i < count; i++) tx.locks.insert({ name: `x${i}`, owner: 'ada', until: 5 });
    });

  it('are deleted 1,024 to a batch once a body has needed that, and the rest in the batch of the next one', () => {
    const { store, clock } = open({ isTimed: true });
    insertMany(store, 3000);
    clock.now = 5;
    expect(store.transact((tx) => tx.locks.size).result).toBe(2);
    const { result, changes } = store.transact((tx) => {
      tx.notes.insert({ id: 'n1' });
      return tx.locks.size;
    });
    expect(result).toBe(2);
    const sizes = [3, 4].map((offset) => store.batch(offset).changes.length);
    expect([...sizes, changes.length]).toEqual([1024, 1024, 953]);
  });

  it('are all deleted in the batch of the next transaction if background expiry is off', () => {
    const { store, clock } = open();
    insertMany(store, 3000);
    clock.now = 5;
    expect(store.transact((tx) => tx.notes.insert({ id: 'n1' })).changes).toHaveLength(3001);
  });
});

describe('transactAsync', () => {
  it('runs the body again if a row that it has read expires while it waits', async () => {
    const { store, clock } = open();
    clock.now = 9;
    const seen: number[] = [];
    await store.transactAsync(async (tx) => {
      seen.push(tx.locks.size);
      clock.now = 10;
      await Promise.resolve();
      tx.notes.put({ id: 'n1' });
    });
    expect(seen).toEqual([2, 1]);
    expect(store.now().locks.size).toBe(1);
  });

  it('finds no rows that have expired before', async () => {
    const { store, clock } = open();
    clock.now = 10;
    const { result } = await store.transactAsync((tx) => tx.locks.get('a'));
    expect(result).toBeUndefined();
  });
});
