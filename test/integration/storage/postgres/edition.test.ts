import { statSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { date, openStore, readAt, table } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { expectReadOnlyDates } from '../../../support/assertions/read-only-dates.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const safe = { edition: 2027, tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } } as const;

it('reads Dates as read-only with 2027.1, also those that an earlier edition wrote', async () => {
  const log = postgresLog({ connectionString: await createDatabase(), name: 'library' });
  const tables = { loans: table(t.strict({ id: t.number, due: date }), { primaryKey: 'id' }) };
  {
    await using earlier = await openStore({ edition: 2027, tables, log });
    for (const time of [1, 2]) await earlier.transact((tx) => tx.loans.put({ id: 1, due: new Date(time) }));
  }
  await using store = await openStore({ edition: 2027.1, mode: 'production', tables, log });
  expectReadOnlyDates(store.now().loans.get(1), await readAt(store, 1, (db) => db.loans.get(1)));
});

it('needs retain in PostgreSQL only with keep, and exports tenants to private folders', async () => {
  const connectionString = await createDatabase();
  await (await openStore({ ...safe, log: postgresLog({ connectionString, name: 'shop' }) })).close();
  const limited = postgresLogs({ connectionString, keep: { batches: 5 } });
  await expect(openStores({ ...safe, logs: limited })).rejects.toMatchObject({ path: 'retain' });

  await using stores = await openStores({ ...safe, logs: postgresLogs({ connectionString }) });
  await stores.use('a', (store) => store.transact((tx) => tx.notes.insert({ id: 'n1' })), { create: true });
  const dir = join(testFolder(), 'export');
  await stores.export('a', dir);
  expect(statSync(dir).mode & 0o777).toBe(0o700);
});
