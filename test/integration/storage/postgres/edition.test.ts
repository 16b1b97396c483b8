import { statSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const safe = { edition: 2027, tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } } as const;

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
