import * as t from 'io-ts';
import { projection, table } from 'memoir';

const Order = t.strict({ id: t.number, note: t.string, count: t.number });
const tables = { orders: table(Order, { primaryKey: 'id' }) };
const events = { Counted: t.strict({ count: t.number }), Noted: t.strict({ note: t.string }) };
const tally = projection({
  name: 'tally',
  tables: { totals: table(t.strict({ of: t.string, last: t.number }), { primaryKey: 'of' }) },
  sources: tables,
  events: { Noted: events.Noted },
  on: {
    changes: { orders: (tx, { after }) => void tx.totals.put({ of: 'orders', last: after?.id ?? 0 }) },
    Noted: (tx, { data }) => void tx.totals.put({ of: 'notes', last: data.note.length }),
  },
});

/** The definitions of `busy-writer.ts`. */
export const busyShop = { tables, events, projections: [tally] };
