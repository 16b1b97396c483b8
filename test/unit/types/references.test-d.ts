import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { createStore, projection, table, type Table } from 'memoir';

const Customer = t.strict({ id: t.string, region: t.keyof({ eu: null, us: null }) });
const customers = table(Customer, { primaryKey: 'id' });
const offices = table(t.strict({ region: t.keyof({ eu: null, us: null }), no: t.Int }), {
  primaryKey: ['region', 'no'],
});
const Ticket = t.strict({
  id: t.string,
  customer: t.string,
  agent: t.union([t.string, t.null]),
  region: t.keyof({ eu: null, us: null }),
  office: t.union([t.Int, t.null]),
  place: t.string,
  no: t.Int,
});

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void): void => undefined;

describe('references compile', () => {
  it('to keys of the same types, also composite ones, in both directions and to the table itself', () => {
    compiled('valid references', () => {
      const tickets = table(Ticket, {
        primaryKey: 'id',
        indexes: { byNo: { by: (ticket) => [ticket.no] } },
        references: {
          customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' },
          agent: { fields: ['agent'], to: () => customers, onDelete: 'setNull', deferrable: true },
          office: { fields: ['region', 'office'], to: () => offices },
          follows: { fields: ['agent'], to: 'self', onDelete: 'setNull', existing: 'report' },
          late: { fields: ['customer'], to: (): Table<unknown, string> => teams },
          untyped: { fields: ['customer'], to: (): Table => teams },
        },
      });
      const teams = table(t.strict({ id: t.string, first: t.string }), {
        primaryKey: 'id',
        references: { first: { fields: ['first'], to: () => tickets } },
      });
      const store = createStore({ tables: { customers, offices, tickets, teams } });
      store.now().tickets.scan('byNo', { prefix: [1] });
    });
  });
});

describe('invalid references do not compile', () => {
  it('in definitions', () => {
    compiled('invalid references', () => {
      // @ts-expect-error a field that does not exist
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['custmer'], to: () => customers } } });
      // @ts-expect-error a number that refers to a string key
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['no'], to: () => customers } } });
      // @ts-expect-error any string, but the key has only two values
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['place', 'no'], to: () => offices } } });
      // @ts-expect-error a part of the key is missing
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['region'], to: () => offices } } });
      // @ts-expect-error the parts in another order
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['no', 'region'], to: () => offices } } });
      // @ts-expect-error a number that refers to the table's own string key
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['no'], to: 'self' } } });
      const references = { a: { fields: ['customer'], to: () => customers, onDelete: 'setNull' } } as const;
      // @ts-expect-error setNull for a field that cannot be null
      table(Ticket, { primaryKey: 'id', references });
      // @ts-expect-error an action that does not exist
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['agent'], to: 'self', onDelete: 'null' } } });
    });
  });

  it('to tables of projections', () => {
    compiled('projections', () => {
      const totals = projection({
        name: 'totals',
        sources: { customers },
        tables: { totals: table(Customer, { primaryKey: 'id' }) },
        on: { changes: { customers: () => undefined } },
      });
      const { tables } = totals;
      // @ts-expect-error the rows of a projection are replaced when it is rebuilt
      table(Ticket, { primaryKey: 'id', references: { a: { fields: ['customer'], to: () => tables.totals } } });
    });
  });
});
