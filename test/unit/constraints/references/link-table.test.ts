import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, projection, table, type Table, type Tables } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const Ticket = t.strict({
  id: t.string,
  customer: t.string,
  no: t.Int,
  day: t.string,
  agent: t.union([t.string, t.null]),
});

/** A store whose tickets have a reference, with whatever properties. */
const open = (reference: object, indexes: object = {}, tables: Tables = { customers }) =>
  createStore({
    tables: {
      ...tables,
      tickets: table(Ticket, { primaryKey: 'id', indexes, references: { ref: reference } } as never),
    },
  });
const toCustomers = { fields: ['customer'], to: () => customers };
const indexesOf = (store: ReturnType<typeof open>) =>
  Object.keys((store.stats().tables as { tickets: { indexes: object } }).tickets.indexes);

describe('the index that a reference needs', () => {
  it('is added', () => {
    expect(indexesOf(open(toCustomers))).toEqual(['primaryKey', 'references.ref']);
  });

  it.each([
    ['begins with the fields', { byCustomer: ['customer', 'day'] }],
    ['is unique', { byCustomer: { on: ['customer'], unique: true } }],
    ['is sparse, with no further field', { byCustomer: { on: ['customer'], sparse: 'null' } }],
  ])('is one of the table that %s', (_, indexes) => {
    expect(indexesOf(open(toCustomers, indexes))).toEqual(['primaryKey', 'byCustomer']);
  });

  it.each([
    ['lacks rows', { byCustomer: { on: ['customer'], where: () => true } }],
    ['may lack rows', { byCustomer: { on: ['customer', 'day'], sparse: true } }],
    ['has other keys', { byCustomer: { on: ['customer'], lower: true } }],
    ['begins with another field', { byCustomer: ['day', 'customer'] }],
    ['has computed keys', { byCustomer: { by: ({ customer }: { customer: string }) => [customer] } }],
  ])('is not one that %s', (_, indexes) => {
    expect(indexesOf(open(toCustomers, indexes))).toEqual(['primaryKey', 'byCustomer', 'references.ref']);
  });

  it('can be the primary key', () => {
    expect(indexesOf(open({ fields: ['id'], to: () => customers }))).toEqual(['primaryKey']);
  });

  it('cannot be dropped', () => {
    const store = open(toCustomers, { byCustomer: ['customer', 'day'], byDay: ['day'] }) as never as {
      dropIndex: (table: string, index: string) => void;
    };
    expect(errorOf(() => store.dropIndex('tickets', 'byCustomer'))).toMatchObject({
      code: 'DefinitionInvalid',
      message: expect.stringContaining('the reference ref of tickets needs this index') as string,
    });
    store.dropIndex('tickets', 'byDay');
  });
});

describe('a reference is refused', () => {
  const totals = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  it.each<[string, object, string]>([
    ['no object', 3 as never, 'references.ref: must be { fields, to, onDelete }, got 3'],
    ['an unknown option', { ...toCustomers, on: 1 }, 'references.ref.on: is not an option'],
    ['no fields', { ...toCustomers, fields: [] }, 'references.ref.fields: must be a list of at least one field'],
    ['an unknown field', { ...toCustomers, fields: ['owner'] }, '"owner" is not a field of the rows'],
    ['a field twice', { ...toCustomers, fields: ['customer', 'customer'] }, 'names a field twice'],
    ['a wrong action', { ...toCustomers, onDelete: 'drop' }, "must be 'restrict', 'cascade' or 'setNull'"],
    ['a wrong flag', { ...toCustomers, deferrable: 1 }, 'deferrable: must be true or false'],
    ['a wrong rule for stored rows', { ...toCustomers, existing: 'keep' }, "must be 'refuse' or 'report'"],
    ['no function', { ...toCustomers, to: customers }, "must be a function that returns a table, or 'self'"],
    [
      'a function that throws',
      { ...toCustomers, to: () => (undefined as never as typeof customers).primaryKey },
      'return a table that is defined by now',
    ],
    ['a function of something else', { ...toCustomers, to: () => 3 }, 'to: must be a table made by table(codec, …)'],
    ['a table of another store', { ...toCustomers, to: () => totals }, 'the store does not have this table'],
    [
      'too few fields',
      { fields: ['customer', 'day'], to: 'self' },
      'must hold the primary key, which has the fields id',
    ],
    ['a number for a string', { ...toCustomers, fields: ['no'] }, 'the types differ: no is number, but id is string'],
    [
      'setNull without null',
      { ...toCustomers, onDelete: 'setNull' },
      'needs fields that allow null, and customer does not',
    ],
    ['setNull of the key', { fields: ['id'], to: 'self', onDelete: 'setNull' }, 'setNull would change the primary key'],
  ])('for %s', (_, reference, message) => {
    expect(errorOf(() => open(reference))).toMatchObject({
      code: 'DefinitionInvalid',
      message: expect.stringContaining(message) as string,
    });
  });
  it('for a table that has two names', () => {
    const error = errorOf(() => open(toCustomers, {}, { customers, clients: customers }));
    expect(error.message).toContain('the store has this table under the names customers, clients');
  });

  it('to and from a table of a projection', () => {
    const define = (own: Table) =>
      projection({ name: 'sums', sources: { customers }, tables: { own }, on: { changes: { customers: () => {} } } });
    const tickets = table(Ticket, {
      primaryKey: 'id',
      references: { ref: { fields: ['customer'], to: () => totals } },
    });
    const error = errorOf(() => createStore({ tables: { customers, tickets }, projections: [define(totals)] }));
    expect(error.message).toContain('the table belongs to the projection sums');
    expect(errorOf(() => define(tickets)).message).toContain('a table of a projection cannot have any');
  });
});
