import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { date, openStore, readAt, table } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { expectReadOnlyDates } from '../../../support/assertions/read-only-dates.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';

const tables = { loans: table(t.strict({ id: t.number, due: date }), { primaryKey: 'id' }) };

it('reads Dates from PostgreSQL as read-only', async () => {
  const log = postgresLog({ connectionString: await createDatabase(), name: 'library' });
  {
    await using earlier = await openStore({ tables, log });
    for (const time of [1, 2]) await earlier.transact((tx) => tx.loans.put({ id: 1, due: new Date(time) }));
  }
  await using store = await openStore({ tables, log });
  expectReadOnlyDates(store.now().loans.get(1), await readAt(store, 1, (db) => db.loans.get(1)));
});

it('needs retain in PostgreSQL only with keep', async () => {
  const connectionString = await createDatabase();
  await (await openStore({ tables, log: postgresLog({ connectionString, name: 'shop' }) })).close();
  await (await openStores({ tables, logs: postgresLogs({ connectionString }) })).close();
  const limited = postgresLogs({ connectionString, keep: { batches: 5 } });
  await expect(openStores({ tables, logs: limited })).rejects.toMatchObject({ path: 'retain' });
});
