/**
 * Opens a store whose rows an older release has written, and moves them in portions: `node upgrading-store DIR N`.
 * Prints the first row of each portion, then `open HEAD`. In its Nth portion, it waits to be killed.
 */
import { writeSync } from 'node:fs';

import * as t from 'io-ts';

import { openStore, table, upgrade } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';

const [dir, portionsMax] = process.argv.slice(2) as [string, string];
let portions = 0;

const oldCustomers = table(t.strict({ id: t.Int, street: t.string }), { primaryKey: 'id' });
const tables = {
  customers: table(t.strict({ id: t.Int }), { primaryKey: 'id' }),
  addresses: table(t.strict({ id: t.Int, customer: t.Int, street: t.string }), { primaryKey: 'id' }),
};
const split = upgrade({
  name: 'addresses',
  from: { customers: oldCustomers },
  to: tables,
  portions: { of: 'customers', rows: 10 },
  run(_, tx, rows) {
    writeSync(1, `${rows[0]!.id}\n`);
    if (++portions === Number(portionsMax)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    for (const { id, street } of rows)
      tx.addresses.insert({ id: tx.nextId('address'), customer: id, street: street.toUpperCase() });
  },
});

const store = await openStore({ tables, upgrades: [split], drop: ['customers.street'], log: fileLog({ dir }) });
writeSync(1, `open ${store.head}\n`);
await store.close();
