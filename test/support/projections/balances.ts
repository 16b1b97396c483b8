import * as z from 'zod';

import { projection, table, type LogPlan } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { BlockMedium } from '../logs/memory-block-store.js';
import { releaseFolder } from '../stores/releases.js';

export const events = { Posted: z.object({ cents: z.int() }) };

/** Sums the postings, and refuses one that takes the sum below `minimum`. */
export function balances(version = 1, minimum = 0) {
  return projection({
    name: 'balances',
    version,
    events,
    tables: { balances: table(z.object({ id: z.string(), cents: z.int() }), { primaryKey: 'id' }) },
    on: {
      Posted(tx, { data }) {
        const cents = (tx.balances.get('cash')?.cents ?? 0) + data.cents;
        if (cents < minimum) throw new Error('overdraft');
        tx.balances.put({ id: 'cash', cents });
      },
    },
  });
}

export const newLogs = {
  folder: (): LogPlan => releaseFolder().log,
  shared(): LogPlan {
    const medium = new BlockMedium();
    return sharedLog(() => Promise.resolve(medium.open()), { name: 'ledger' });
  },
};
