import * as t from 'io-ts';

import { projection, table } from 'memoir';

export const EVENTS_PER_BATCH = 1000;
/** Writes after the table has become readable: the swap can leave work, such as a snapshot. */
export const LATER_WRITES = 100;

export const events = { Paid: t.strict({ user: t.string, cents: t.number }) };
const Total = t.strict({ user: t.string, cents: t.number, payments: t.number, lastPaidAt: t.number });
export const totals = (version: number) =>
  projection({
    name: 'totals',
    version,
    events,
    tables: { totals: table(Total, { primaryKey: 'user' }) },
    on: {
      Paid(tx, { data: { user, cents } }) {
        const old = tx.totals.get(user) ?? { cents: 0, payments: 0 };
        tx.totals.put({ user, cents: old.cents + cents * version, payments: old.payments + 1, lastPaidAt: tx.at });
      },
    },
  });

export const payment = (i: number, users: number) => ({ user: String(i % users).padStart(36, '0'), cents: 1 });
