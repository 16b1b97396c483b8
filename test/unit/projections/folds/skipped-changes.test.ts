import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { join, topN } from '../../../../src/entries/folds.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { UntypedTableReader } from '../../../../src/engine/views/table-reader.js';
import { TableState } from '../../../../src/engine/tables/table-state.js';
import { PublicTransaction } from '../../../../src/txn/transaction.js';

const users = table(t.strict({ id: t.number, team: t.string, seen: t.number }), { primaryKey: 'id' });
const tickets = table(t.strict({ id: t.number, user: t.number, hours: t.number }), {
  primaryKey: 'id',
  indexes: { byUser: ['user'], byHours: ['user', 'hours'] },
});
const tables = { users, tickets };
const sides = { left: { tickets }, right: { users }, on: ['byUser', 'primaryKey'] } as const;
const Joined = t.strict({ id: t.number, team: t.string });
const teams = join({
  name: 'teams',
  ...sides,
  row: Joined,
  primaryKey: 'id',
  select: ({ id }, { team }) => ({ id, team }),
});
const best = topN({ name: 'best', of: { tickets }, index: 'byHours', by: ['user'], n: 3 });

function open() {
  const store = createStore({ tables, projections: [teams, best] });
  store.transact((tx) => {
    for (const id of [0, 1]) tx.users.insert({ id, team: 'a', seen: 0 });
    for (let id = 0; id < 20; id++) tx.tickets.insert({ id, user: id % 2, hours: 5 });
  });
  onTestFinished(() => void vi.restoreAllMocks());
  return store;
}

describe('a change without an effect', () => {
  it('makes a join write nothing', () => {
    const store = open();
    const write = vi.spyOn(TableState.prototype, 'write');
    store.transact((tx) => tx.users.update(0, { seen: 1 }));
    expect(write).toHaveBeenCalledTimes(1);
  });

  it('makes topN scan nothing, even if its row ties with the last rank', () => {
    const store = open();
    const scan = vi.spyOn(UntypedTableReader.prototype, 'scan');
    store.transact((tx) => tx.tickets.update(18, { hours: 6 }));
    expect(scan.mock.calls.filter(([index]) => index === 'byHours')).toEqual([]);
    store.transact((tx) => tx.tickets.update(18, { hours: 4 }));
    expect(scan.mock.calls.filter(([index]) => index === 'byHours')).toHaveLength(1);
  });

  it('keeps its place in the order of changes under version 0 of the rules', () => {
    const changesAt = (rulesVersion: number) => {
      const { changes } = open().transact((tx) => {
        Object.assign(PublicTransaction.openOf(tx as never), { rulesVersion });
        tx.tickets.update(18, { hours: 6 });
        tx.tickets.insert({ id: 21, user: 1, hours: 0 });
        tx.tickets.insert({ id: 20, user: 0, hours: 0 });
        tx.users.update(1, { seen: 1 });
      });
      const keysIn = (name: string) => changes.filter((one) => one.table === name).map(({ key }) => key);
      return [keysIn('teams'), keysIn('best')[0]];
    };
    expect(changesAt(0)).toEqual([
      [20, 21],
      [0, 1],
    ]);
    expect(changesAt(1)).toEqual([
      [21, 20],
      [1, 1],
    ]);
  });
});

it('a join removes the old row of a pair whose new row another pair has stored already', () => {
  const select = ({ hours }: { hours: number }) => ({ id: hours, team: '' });
  const hours = join({ name: 'hours', ...sides, row: Joined, primaryKey: 'id', select });
  const store = createStore({ tables, projections: [hours] });
  store.transact((tx) => {
    tx.users.insert({ id: 0, team: 'a', seen: 0 });
    for (const id of [1, 2]) tx.tickets.insert({ id, user: 0, hours: id });
  });
  store.transact((tx) => tx.tickets.update(1, { hours: 2 }));
  expect([...store.now().hours.scan()]).toEqual([{ id: 2, team: '' }]);
});
