import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { createStore, table } from 'memoir';
import { inspector } from 'memoir/inspector';

const store = createStore({ tables: { orders: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });

describe('the queries of an inspector', () => {
  it('read the tables of the store', () => {
    inspector(store, { queries: { first: (db) => db.orders.first()?.id } });
    // @ts-expect-error no such table
    inspector(store, { queries: { first: (db) => db.order } });
    // @ts-expect-error a view is read-only
    inspector(store, { queries: { clear: (db) => db.orders.delete('o1') } });
  });
});
