import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, table, type Table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Customer = t.strict({ id: t.string, name: t.string });
const Ticket = t.intersection([
  t.strict({ id: t.string, customer: t.union([t.string, t.null]) }),
  t.partial({ follows: t.string }),
]);

function helpdesk(deferrable: boolean) {
  const customers = table(Customer, { primaryKey: 'id' });
  const tickets = table(Ticket, {
    primaryKey: 'id',
    references: {
      customer: { fields: ['customer'], to: () => customers, deferrable },
      follows: { fields: ['follows'], to: 'self', deferrable },
    },
  });
  const store = createStore({ tables: { customers, tickets } });
  store.transact((tx) => {
    tx.customers.insert({ id: 'c1', name: 'Ada' });
    tx.tickets.insert({ id: 't1', customer: 'c1' });
  });
  return store;
}

describe('a reference', () => {
  it('refuses a row that refers to a missing one, and names both', () => {
    const store = helpdesk(false);
    const error = errorOf(() => store.transact((tx) => tx.tickets.insert({ id: 't2', customer: 'c9' })));
    expect(error).toMatchObject({
      code: 'RowInvalid',
      reason: 'ReferenceViolation',
      table: 'tickets',
      key: ['t2'],
      row: { id: 't2', customer: 'c9' },
      path: 'customer',
      referenced: { table: 'customers', key: ['c9'] },
    });
    expect(error.message).toBe(
      'tickets "t2" refers to customers "c9", which does not exist (reference customer): insert that row first, or ' +
        'refer to another one',
    );
    expect(store.head).toBe(1);
  });

  it('refuses the deletion of a row that another one refers to, and names both', () => {
    const store = helpdesk(false);
    const error = errorOf(() => store.transact((tx) => tx.customers.delete('c1')));
    expect(error).toMatchObject({
      code: 'RowInvalid',
      reason: 'ReferenceViolation',
      table: 'tickets',
      key: ['t1'],
      row: { id: 't1', customer: 'c1' },
      referenced: { table: 'customers', key: ['c1'] },
    });
    expect(error.message).toContain('customers "c1" cannot be deleted, because tickets "t1" refers to it');
  });

  it('undoes only the refused statement', () => {
    const store = helpdesk(false);
    const { changes } = store.transact((tx) => {
      errorOf(() => tx.tickets.put({ id: 't1', customer: 'c9' }));
      errorOf(() => tx.tickets.update('t1', { customer: 'c9' }));
      errorOf(() => tx.customers.deleteRange());
      tx.tickets.insert({ id: 't2', customer: 'c1', follows: 't1' });
    });
    expect(changes.map(({ key }) => key)).toEqual(['t2']);
  });

  it('ignores null and missing fields', () => {
    const store = helpdesk(false);
    store.transact((tx) => tx.tickets.insert({ id: 't2', customer: null }));
    store.transact((tx) => tx.tickets.update('t1', { customer: null }));
    store.transact((tx) => tx.customers.delete('c1'));
    expect(store.now().customers.size).toBe(0);
  });

  it('lets a row refer to itself, and rows that refer to each other be deleted by one statement', () => {
    const store = helpdesk(false);
    store.transact((tx) => tx.tickets.insert({ id: 't2', customer: null, follows: 't2' }));
    store.transact((tx) => tx.tickets.update('t1', { follows: 't2' }));
    expect(errorOf(() => store.transact((tx) => tx.tickets.delete('t2'))).row).toMatchObject({ id: 't1' });
    store.transact((tx) => tx.tickets.deleteRange());
    expect(store.now().tickets.size).toBe(0);
  });

  it('lists a refused statement in a dry run', () => {
    const { violations } = helpdesk(false).with((tx) => tx.customers.delete('c1'));
    expect(violations.map(({ reason }) => reason)).toEqual(['ReferenceViolation']);
  });
});

describe('a deferrable reference', () => {
  it('is checked at the end of the transaction', () => {
    const store = helpdesk(true);
    store.transact((tx) => {
      tx.tickets.insert({ id: 't2', customer: 'c2' });
      tx.customers.insert({ id: 'c2', name: 'Bob' });
    });
    const error = errorOf(() => store.transact((tx) => tx.tickets.insert({ id: 't3', customer: 'c9' })));
    expect(error).toMatchObject({ reason: 'ReferenceViolation', key: ['t3'] });
    expect(errorOf(() => store.transact((tx) => tx.customers.delete('c2')))).toMatchObject({ key: ['t2'] });
    expect(store.head).toBe(2);
  });

  it('lets the primary key of a row change, if the rows that refer to it follow', () => {
    const store = helpdesk(true);
    store.transact((tx) => {
      const { name } = tx.customers.getOrThrow('c1');
      tx.customers.delete('c1');
      tx.customers.insert({ id: 'c7', name });
      tx.tickets.update('t1', { customer: 'c7' });
    });
    expect(store.now().tickets.get('t1')?.customer).toBe('c7');
  });

  it('lists a violation in a dry run', () => {
    const { violations, changes } = helpdesk(true).with((tx) => tx.customers.delete('c1'));
    expect(violations.map(({ reason }) => reason)).toEqual(['ReferenceViolation']);
    expect(changes).toHaveLength(1);
  });

  it('lets two tables refer to each other', () => {
    const teams = table(t.strict({ id: t.string, lead: t.string }), {
      primaryKey: 'id',
      references: { lead: { fields: ['lead'], to: (): Table<unknown, string> => agents, deferrable: true } },
    });
    const agents = table(t.strict({ id: t.string, team: t.string }), {
      primaryKey: 'id',
      references: { team: { fields: ['team'], to: () => teams } },
    });
    const store = createStore({ tables: { teams, agents } });
    store.transact((tx) => {
      tx.teams.insert({ id: 'a', lead: 'ada' });
      tx.agents.insert({ id: 'ada', team: 'a' });
    });
    expect(errorOf(() => store.transact((tx) => tx.agents.delete('ada')))).toMatchObject({ table: 'teams' });
  });
});

describe('a reference to a composite key', () => {
  const Office = t.strict({ region: t.string, no: t.Int });
  const offices = table(Office, { primaryKey: ['region', 'no'] });

  it('is broken only if all fields have a value', () => {
    const Visit = t.strict({ id: t.string, no: t.union([t.Int, t.null]), region: t.string, day: t.string });
    const visits = table(Visit, {
      primaryKey: 'id',
      indexes: { byPlace: ['no', 'region', 'day'] },
      references: { office: { fields: ['region', 'no'], to: () => offices, onDelete: 'restrict' } },
    });
    const store = createStore({ tables: { offices, visits } });
    store.transact((tx) => {
      tx.offices.insert({ region: 'eu', no: 1 });
      tx.visits.insert({ id: 'v1', region: 'eu', no: 1, day: 'mon' });
      tx.visits.insert({ id: 'v2', region: 'xx', no: null, day: 'mon' });
      expect(errorOf(() => tx.visits.insert({ id: 'v3', region: 'eu', no: 2, day: 'mon' }))).toMatchObject({
        referenced: { table: 'offices', key: ['eu', 2] },
        path: 'region,no',
      });
      expect(errorOf(() => tx.offices.delete(['eu', 1]))).toMatchObject({ key: ['v1'] });
    });
  });

  it('finds Dates by their time', () => {
    const days = table(t.strict({ day: date }), { primaryKey: 'day' });
    const shifts = table(t.strict({ id: t.string, day: date }), {
      primaryKey: 'id',
      references: { day: { fields: ['day'], to: () => days } },
    });
    const store = createStore({ tables: { days, shifts } });
    store.transact((tx) => {
      tx.days.insert({ day: new Date(5) });
      tx.shifts.insert({ id: 's1', day: new Date(5) });
      expect(errorOf(() => tx.shifts.insert({ id: 's2', day: new Date(6) }))).toMatchObject({ key: ['s2'] });
      expect(errorOf(() => tx.days.delete(new Date(5)))).toMatchObject({ key: ['s1'] });
    });
  });
});
