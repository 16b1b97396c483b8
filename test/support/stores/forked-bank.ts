import * as t from 'io-ts';

import { event, projection, table, type Transaction } from '../../../src/entries/index.js';

export const accounts = table(t.strict({ id: t.string, owner: t.string, cents: t.number }), { primaryKey: 'id' });
const tables = { accounts };
const events = { Paid: event(t.strict({ cents: t.number }), { personal: [] }) };
export const bank = { tables, events, stateHash: true };

export const turnover = projection({
  name: 'turnover',
  version: 1,
  events,
  tables: { sums: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) },
  on: {
    Paid: (tx, { data }) => void tx.sums.put({ id: 'all', cents: (tx.sums.get('all')?.cents ?? 0) + data.cents }),
  },
});

/** A transaction that changes a row and a stream, and takes one number of a sequence for each cent. */
export function pay(id: string, cents: number) {
  return (tx: Transaction<typeof tables, typeof events>): void => {
    tx.accounts.put({ id, owner: `${id}@example.org`, cents: (tx.accounts.get(id)?.cents ?? 0) + cents });
    tx.emit('Paid', { cents }, { stream: id });
    for (let i = 0; i < cents; i++) tx.nextId(id);
  };
}
