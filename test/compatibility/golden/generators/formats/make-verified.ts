// Writes the folder `verified`: the end of a long log, which records that the `codeVersion` "a" gives its rows.
import { globSync, rmSync } from 'node:fs';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';

import { events, insertOrders, orders, padLog, revenue } from '../../../../support/projections/revenue.js';

const dir = process.argv[2]!;
const log = fileLog({ dir });
const definitions = { tables: { orders }, events, projections: [revenue()] } as const;
const store = await openStore({ ...definitions, log, codeVersion: 'a', clock: () => 1_700_000_000_000 });
await padLog(store, 10_001);
for (let left = 2; left > 0; left--) {
  await store.saveSnapshot();
  await insertOrders(store, 1);
}
await store.close();
await log.compact({ keep: 2 });
for (const lock of globSync(`${dir}/lock-*`)) rmSync(lock);
