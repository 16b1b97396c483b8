import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, table, upgrade } from 'memoir';

const oldCustomers = table(t.strict({ id: t.string, street: t.string }), {
  primaryKey: 'id',
  indexes: { byStreet: ['street'] },
});
const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const addresses = table(t.strict({ customer: t.string, street: t.string }), { primaryKey: 'customer' });
const tables = { customers, addresses };
const options = { name: 'addresses', from: { customers: oldCustomers }, to: tables } as const;

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void): void => undefined;

describe('an upgrade', () => {
  it('reads the old tables and writes the present ones', () => {
    compiled('upgrades', () => {
      const whole = upgrade({
        ...options,
        run(old, tx, rows) {
          expectTypeOf(old.customers.get('a')?.street).toEqualTypeOf<string | undefined>();
          expectTypeOf(tx.addresses.getOrThrow('a')).toEqualTypeOf<{ customer: string; street: string }>();
          expectTypeOf(rows).toEqualTypeOf<readonly never[]>();
          for (const { id, street } of old.customers.scan('byStreet')) tx.addresses.insert({ customer: id, street });
        },
      });
      const divided = upgrade({
        ...options,
        name: 'divided',
        portions: { of: 'customers', rows: 100 },
        run(_, tx, rows) {
          for (const { id, street } of rows) tx.addresses.insert({ customer: id, street });
        },
      });
      createStore({ tables, upgrades: [whole, divided] });
    });
  });

  it('does not compile if it is wrong', () => {
    compiled('invalid upgrades', () => {
      // @ts-expect-error the old tables cannot be written
      upgrade({ ...options, run: (old) => void old.customers.delete('a') });
      // @ts-expect-error the present table has no streets
      upgrade({ ...options, run: (_, tx) => void tx.customers.update('a', { street: 's' }) });
      // @ts-expect-error the store had no such table
      upgrade({ ...options, run: (old) => void old.addresses });
      // @ts-expect-error it must be synchronous
      upgrade({ ...options, run: async () => Promise.resolve() });
      // @ts-expect-error portions of a table that is not old
      upgrade({ ...options, portions: { of: 'addresses' }, run: () => undefined });
      // @ts-expect-error `to` is missing
      upgrade({ name: 'a', from: { customers: oldCustomers }, run: () => undefined });
      // @ts-expect-error not made by `upgrade`
      createStore({ tables, upgrades: [{ ...options, run: () => undefined }] });
    });
  });
});
