import * as z from 'zod';

import { table } from '../../../src/entries/index.js';

export const bank = {
  tables: { users: table(z.object({ id: z.string(), email: z.string(), cents: z.int() }), { primaryKey: 'id' }) },
  events: { Paid: z.object({ by: z.string(), cents: z.int() }) },
};

export const ALL = { tables: ['users'], events: ['Paid'] } as const;
