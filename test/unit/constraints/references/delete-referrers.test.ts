import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, MemoirError, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const maybe = t.union([t.string, t.null]);
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const Ticket = t.strict({ id: t.string, customer: t.string, agent: maybe });
const tickets = table(Ticket, {
  primaryKey: 'id',
  indexes: { byCustomer: ['customer', 'agent'] },
  references: {
    customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' },
    agent: { fields: ['agent'], to: () => customers, onDelete: 'setNull' },
  },
});
const mails = table(t.strict({ id: t.string, ticket: t.string }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticket'], to: () => tickets, onDelete: 'cascade' } },
});
const invoices = table(t.strict({ id: t.string, ticket: t.string }), {
  primaryKey: 'id',
  references: { ticket: { fields: ['ticket'], to: () => tickets } },
});
const tables = { customers, tickets, mails, invoices };

function helpdesk() {
  const store = createStore({ tables });
  store.transact((tx) => {
    for (const id of ['ada', 'bob']) tx.customers.insert({ id });
    tx.tickets.insert({ id: 't2', customer: 'ada', agent: 'ada' });
    tx.tickets.insert({ id: 't1', customer: 'ada', agent: 'bob' });
    tx.tickets.insert({ id: 't3', customer: 'bob', agent: 'ada' });
    for (const [i, ticket] of ['t1', 't2', 't3'].entries()) tx.mails.insert({ id: `m${i + 1}`, ticket });
  });
  return store;
}

describe('the deletion of a row', () => {
  it('deletes the rows that refer to it, and those that refer to these, or sets their fields to null', () => {
    const store = helpdesk();
    const { changes, result } = store.transact((tx) => tx.customers.delete('ada'));
    expect(result).toBe(true);
    expect(changes.map(({ table: name, kind, key }) => `${kind} ${name} ${key}`)).toEqual([
      'delete customers ada',
      'update tickets t3',
      'delete tickets t1',
      'delete tickets t2',
      'delete mails m1',
      'delete mails m2',
    ]);
    expect(store.now().tickets.get('t3')).toEqual({ id: 't3', customer: 'bob', agent: null });
  });

  it('is refused as a whole if a row deeper down is still referred to', () => {
    const store = helpdesk();
    store.transact((tx) => tx.invoices.insert({ id: 'i1', ticket: 't1' }));
    const { violations } = store.with((tx) => {
      expect(errorOf(() => tx.customers.delete('ada'))).toMatchObject({
        table: 'invoices',
        key: ['i1'],
        referenced: { table: 'tickets', key: ['t1'] },
      });
      expect([tx.customers.size, tx.tickets.size, tx.mails.size]).toEqual([2, 3, 3]);
    });
    expect(violations).toHaveLength(1);
  });

  it('counts the rows that it deletes or changes', () => {
    const store = createStore({ tables, batchChangesMax: 7 });
    store.transact((tx) => void tx.customers.insert({ id: 'ada' }));
    for (let i = 0; i < 7; i++)
      store.transact((tx) => tx.tickets.insert({ id: `t${i}`, customer: 'ada', agent: null }));
    expect(errorOf(() => store.transact((tx) => tx.customers.delete('ada'))).code).toBe('BatchTooLarge');
    expect(store.now().tickets.size).toBe(7);
  });

  it('is refused if the codec does not accept the null', () => {
    const Task = t.refinement(t.strict({ id: t.string, owner: maybe, isOpen: t.boolean }), (task) => {
      return task.owner !== null || !task.isOpen;
    });
    const tasks = table(Task, {
      primaryKey: 'id',
      references: { owner: { fields: ['owner'], to: () => customers, onDelete: 'setNull' } },
    });
    const store = createStore({ tables: { customers, tasks } });
    store.transact((tx) => {
      tx.customers.insert({ id: 'ada' });
      tx.tasks.insert({ id: 't1', owner: 'ada', isOpen: true });
    });
    expect(errorOf(() => store.transact((tx) => tx.customers.delete('ada')))).toMatchObject({
      code: 'RowInvalid',
      table: 'tasks',
    });
  });

  it('follows a chain of 30,000 rows without recursion', () => {
    const parts = table(t.strict({ id: t.Int, of: t.union([t.Int, t.null]) }), {
      primaryKey: 'id',
      references: { of: { fields: ['of'], to: 'self', onDelete: 'cascade' } },
    });
    const store = createStore({ tables: { parts } });
    const count = 30_000;
    store.transact((tx) => {
      for (let id = 0; id < count; id++) tx.parts.insert({ id, of: id === 0 ? null : id - 1 });
    });
    expect(store.transact((tx) => tx.parts.delete(0)).changes).toHaveLength(count);
    expect(store.now().parts.size).toBe(0);
  });

  it('ends if rows refer to each other in a circle', () => {
    const store = helpdesk();
    const nodes = table(t.strict({ id: t.string, next: t.string }), {
      primaryKey: 'id',
      references: { next: { fields: ['next'], to: 'self', onDelete: 'cascade', deferrable: true } },
    });
    const circle = store.addTable('nodes', nodes);
    circle.transact((tx) => {
      tx.nodes.insert({ id: 'a', next: 'b' });
      tx.nodes.insert({ id: 'b', next: 'a' });
    });
    circle.transact((tx) => tx.nodes.delete('a'));
    expect(circle.now().nodes.size).toBe(0);
    expect(() => circle.transact((tx) => tx.nodes.insert({ id: 'a', next: 'b' }))).toThrow(MemoirError);
  });
});

describe('undo', () => {
  it('brings back rows that refer to each other, and deletes none that refer to an undone one', () => {
    const store = helpdesk();
    const before = [...store.now().tickets.scan()];
    const { offset } = store.transact((tx) => tx.customers.delete('ada'));
    store.undo(offset);
    expect([...store.now().tickets.scan()]).toEqual(before);

    const added = store.transact((tx) => tx.customers.insert({ id: 'cid' }));
    store.transact((tx) => tx.tickets.insert({ id: 't9', customer: 'cid', agent: null }));
    expect(errorOf(() => store.undo(added.offset))).toMatchObject({ reason: 'ReferenceViolation', key: ['t9'] });
  });
});
