import * as t from 'io-ts';
import { table, upgrade } from 'memoir';

import { tables } from './tables.ts';

/** The first release had one text in each ticket, and no messages. Its definition stays here as it was. */
export const firstTickets = table(
  t.strict({
    id: t.Int,
    customer: t.Int,
    agent: t.union([t.string, t.null]),
    subject: t.string,
    status: t.keyof({ open: null, answered: null, closed: null }),
    text: t.string,
  }),
  { primaryKey: 'id' },
);

export const upgrades = [
  upgrade({
    name: 'messages',
    from: { tickets: firstTickets },
    to: tables,
    run(old, tx) {
      for (const { id, text } of old.tickets.scan()) tx.messages.insert({ ticket: id, no: 1, by: 'customer', text });
    },
  }),
];
