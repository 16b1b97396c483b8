import * as t from 'io-ts';
import { bytes, createStore, date, describeSchema, table, type Tables } from 'memoir';

import { parseSchema } from '../../src/data/schema.js';
import { prepare } from '../../src/sql/prepare.js';

/** Runs statements on a store in memory with some rows. */
export function sqlOn(tables: Tables, rows: Readonly<Record<string, readonly object[]>>) {
  const store = createStore({ tables });
  store.transact((tx) => {
    for (const [name, all] of Object.entries(rows)) for (const row of all) tx[name]!.insert(row);
  });
  const schema = parseSchema(describeSchema({ tables })).tables;
  return {
    names: async (text: string) => (await prepare(text, schema)).columns.map(({ name }) => name),
    rows: async (text: string, maxSteps?: number) => [...(await prepare(text, schema)).rows(store.now(), maxSteps)],
  };
}

const Customer = t.strict({
  id: t.Int,
  firstName: t.string,
  boss: t.union([t.Int, t.null]),
  address: t.union([t.strict({ city: t.string, zip: t.string }), t.undefined]),
});
const Order = t.strict({
  id: t.Int,
  customer: t.Int,
  total: t.number,
  placed: date,
  paid: t.boolean,
  tags: t.array(t.string),
  extra: t.unknown,
});
const Odd = t.strict({ user: t.string, a: t.Int, A: t.Int, 'x.y': t.bigint, order: bytes, constructor: t.number });

export function shop() {
  const tables = {
    customers: table(Customer, { primaryKey: 'id' }),
    Orders: table(Order, { primaryKey: 'id', indexes: { byCustomer: ['customer'] } }),
    user: table(Odd, { primaryKey: 'user' }),
  };
  const order = (id: number, customer: number, total: number, day: string, extra: unknown) => {
    return { id, customer, total, placed: new Date(day), paid: id !== 11, tags: [`t${id}`], extra };
  };
  return sqlOn(tables, {
    customers: [
      { id: 1, firstName: 'Ada', boss: null, address: { city: 'Berlin', zip: '10115' } },
      { id: 2, firstName: 'Émile', boss: 1, address: { city: 'Paris', zip: '75001' } },
      { id: 3, firstName: 'Grace', boss: 1, address: undefined },
    ],
    Orders: [
      order(10, 1, 0.1, '2026-03-01T10:30Z', 5),
      order(11, 1, 7, '2026-03-02T00:00Z', 'five'),
      order(12, 2, 0.2, '2026-04-01T00:00Z', { gift: true }),
    ],
    user: [{ user: 'u', a: 1, A: 2, 'x.y': 2n ** 70n, order: new Uint8Array([0, 255]), constructor: NaN }],
  });
}
