import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, projection, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const User = t.intersection([t.strict({ id: t.string, email: t.string }), t.partial({ note: t.string })]);
const users = table(User, {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true }, byNote: { on: ['note'], sparse: true } },
});
const visits = table(t.strict({ user: t.string, at: date }), { primaryKey: ['user', 'at'] });
const open = () => createStore({ tables: { users, visits } });
const rowsOf = (store: ReturnType<typeof open>) => store.read((db) => [...db.users.scan(), ...db.visits.scan()]);

describe('store.undo', () => {
  it('restores inserted, updated and deleted rows', () => {
    const store = open();
    store.transact((tx) => ['a', 'b', 'c'].map((id) => tx.users.insert({ id, email: id })));
    store.transact((tx) => tx.visits.insert({ user: 'a', at: new Date(1) }));
    const before = rowsOf(store);
    const { offset } = store.transact((tx) => {
      tx.users.insert({ id: 'd', email: 'd' });
      tx.users.update('a', { note: 'x' });
      tx.users.delete('b');
      tx.visits.delete(['a', new Date(1)]);
      tx.visits.insert({ user: 'a', at: new Date(2) });
    });
    const after = rowsOf(store);
    const undone = store.undo(offset);
    expect(rowsOf(store)).toEqual(before);
    expect(undone).toMatchObject({ offset: 4, meta: { undoes: 3 } });
    expect(undone.changes).toHaveLength(5);
    store.undo(undone.offset);
    expect(rowsOf(store)).toEqual(after);
  });

  it('is refused with all rows that have changed since, and changes nothing then', () => {
    const store = open();
    const { offset } = store.transact((tx) => ['a', 'b', 'c'].map((id) => tx.users.insert({ id, email: id })));
    store.transact((tx) => tx.users.update('a', { note: 'x' }));
    store.transact((tx) => tx.users.delete('c'));
    const error = errorOf(() => store.undo(offset));
    expect(error).toMatchObject({ code: 'Conflict', reason: 'RowsChanged', offset: 1, table: 'users', key: ['a'] });
    expect(error.rows).toEqual([
      { table: 'users', key: ['a'], row: { id: 'a', email: 'a', note: 'x' } },
      { table: 'users', key: ['c'], row: undefined },
    ]);
    expect(error.message).toContain('users "a", and 1 more');
    expect(store.head).toBe(3);
  });

  it('accepts rows that have been changed back', () => {
    const store = open();
    const { offset } = store.transact((tx) => tx.users.insert({ id: 'a', email: 'a' }));
    store.transact((tx) => tx.users.update('a', { note: 'x' }));
    store.transact((tx) => tx.users.update('a', ({ note: _note, ...rest }) => rest));
    store.undo(offset);
    expect(rowsOf(store)).toEqual([]);
  });

  it('swaps unique keys back, which no order of statements could', () => {
    const store = open();
    store.transact((tx) => ['a', 'b', 'c'].map((id) => tx.users.insert({ id, email: id })));
    const { offset } = store.transact((tx) => {
      tx.users.update('a', { email: 'free' });
      tx.users.update('c', { email: 'a' });
      tx.users.update('b', { email: 'c' });
      tx.users.update('a', { email: 'b' });
    });
    store.undo(offset);
    expect(store.now().users.find('byEmail', 'a')?.id).toBe('a');
    expect(rowsOf(store).map((row) => ('email' in row ? row.email : ''))).toEqual(['a', 'b', 'c']);
  });

  it('is refused if another row has taken a unique key since', () => {
    const store = open();
    store.transact((tx) => tx.users.insert({ id: 'a', email: 'x' }));
    const { offset } = store.transact((tx) => [tx.users.delete('a'), tx.users.insert({ id: 'b', email: 'b' })]);
    store.transact((tx) => tx.users.insert({ id: 'c', email: 'x' }));
    const row = { id: 'c', email: 'x' };
    expect(errorOf(() => store.undo(offset))).toMatchObject({ code: 'UniqueViolation', index: 'byEmail', row });
    expect(rowsOf(store).map((one) => 'id' in one && one.id)).toEqual(['b', 'c']);
    store.transact((tx) => tx.users.update('c', { email: 'y' }));
    store.undo(offset);
    expect(rowsOf(store).map((one) => 'id' in one && one.id)).toEqual(['a', 'c']);
  });

  it('moves a row back to its old primary key', () => {
    const store = open();
    store.transact((tx) => tx.users.insert({ id: 'a', email: 'x' }));
    const { offset } = store.transact((tx) => [tx.users.delete('a'), tx.users.insert({ id: 'b', email: 'x' })]);
    store.undo(offset);
    expect(rowsOf(store)).toEqual([{ id: 'a', email: 'x' }]);
  });

  it('obeys the limits of transactions', () => {
    const store = createStore({ tables: { users }, batchChangesMax: 2 });
    const { offset } = store.transact((tx) => ['a', 'b'].map((id) => tx.users.insert({ id, email: id })));
    const tooMany = () => store.undo(offset, { compensate: (tx) => void tx.users.insert({ id: 'c', email: 'c' }) });
    expect(errorOf(tooMany).code).toBe('BatchTooLarge');
    expect(store.undo(offset).changes).toHaveLength(2);
  });

  it('folds the tables of projections again instead of restoring them', () => {
    const domains = projection({
      name: 'domains',
      version: 1,
      sources: { users },
      tables: { domains: table(t.strict({ name: t.string, users: t.Int, folded: t.Int }), { primaryKey: 'name' }) },
      on: {
        changes: {
          users(tx, { before, after }) {
            for (const [row, step] of [
              [before, -1],
              [after, 1],
            ] as const) {
              if (row === undefined) continue;
              const known = tx.domains.get(row.email) ?? { name: row.email, users: 0, folded: 0 };
              tx.domains.put({ ...known, users: known.users + step, folded: known.folded + 1 });
            }
          },
        },
      },
    });
    const store = createStore({ tables: { users }, projections: [domains] });
    const { offset } = store.transact((tx) => tx.users.insert({ id: 'a', email: 'x' }));
    store.undo(offset);
    expect(store.now().domains.get('x')).toEqual({ name: 'x', users: 0, folded: 2 });
    expect(store.now().users.size).toBe(0);
  });
});
