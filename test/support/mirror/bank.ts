import * as z from 'zod';

import { event, table } from '../../../src/entries/index.js';

export const bank = {
  tables: { users: table(z.object({ id: z.string(), email: z.string(), cents: z.int() }), { primaryKey: 'id' }) },
  events: {
    Paid: event(z.object({ by: z.string(), cents: z.int() }), {
      personal: {
        table: 'users',
        key: ({ by }) => by.replace(/@.*/, ''),
        fields: { by: 'erased' },
        from: { by: 'email' },
      },
    }),
  },
};

export const ALL = { tables: ['users'], events: ['Paid'] } as const;
