// An erasure after releases have changed folds, on each deployment that stores its log.
import { projection, readAt, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLogs } from 'memoir/stores';
import { Client } from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { createDatabase } from '../../support/databases/shared-postgres.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { textIn } from '../../support/logs/backups.js';
import { inTenant, localConsensus, onCluster, onFolder, onPostgres } from './deployments.js';
import { shop as newestShop } from './shop.js';
import { siteOf, type Deployment } from './site.js';

const connectionString = await createDatabase();
const shop = { ...newestShop, projectionPast: 'recorded' };
const EMAIL = 'ada@example.org';

/** No search for the address finds this form of it. */
const encoded = (email: string): string => Buffer.from(email).toString('hex');

/** Version 1 copies the address of the customer who has invited everyone into the rows of those who pay. */
const accounts = (version: number) =>
  projection({
    name: 'accounts',
    version,
    events: shop.events,
    sources: { customers: shop.tables.customers },
    tables: { accounts: table(z.object({ id: z.string(), paid: z.int(), note: z.string() }), { primaryKey: 'id' }) },
    on: {
      Registered: (tx, { data: { id } }) => void tx.accounts.put({ id, paid: 0, note: '' }),
      Paid(tx, { data: { customer, amount } }) {
        const note = version === 1 ? encoded(tx.customers.get('ada')!.email) : '';
        tx.accounts.put({ id: customer, paid: tx.accounts.get(customer)!.paid + amount, note });
      },
    },
  });

/** A cluster builds this projection when it activates a release, and logs none of those rows. */
const addresses = (version: number) =>
  groupBy({
    name: 'addresses',
    version,
    of: { customers: shop.tables.customers },
    by: 'email',
    measures: { n: count() },
  });

async function textInDatabase(): Promise<string> {
  const client = new Client({ connectionString });
  await client.connect();
  onTestFinished(() => client.end());
  const { rows } = await client.query<{ block: Buffer }>(
    'select block from memoir_blocks union all select value from memoir_values',
  );
  return rows.map(({ block }) => block.toString('latin1')).join();
}

const ignore = (): void => undefined;

const DEPLOYMENTS: [string, (dir: string) => Deployment, (dir: string) => string | Promise<string>][] = [
  ['on a folder', (dir) => onFolder(ignore, dir), textIn],
  ['on PostgreSQL', () => onPostgres(ignore, connectionString), textInDatabase],
  ['in a tenant', (dir) => inTenant(ignore, fileLogs({ dir })), textIn],
  ['on a cluster', (dir) => onCluster(ignore, localConsensus(), dir), textIn],
];

it.each(DEPLOYMENTS)('an erasure removes only the versions that may hold erased data %s', async (_, start, stored) => {
  const dir = testFolder();
  const deployment = start(dir);
  onTestFinished(() => deployment.close());
  const site = siteOf(deployment);
  const pay = (amount: number) => site.run('pay', { customer: 'bob', amount });
  const release = { ...shop, projections: [accounts(2), addresses(2)] as const };

  await site.deploy({ ...shop, projections: [accounts(1)] });
  for (const id of ['ada', 'bob']) await site.run('register', { id, email: `${id}@example.org` });
  const removed = await pay(1);
  await site.deploy({ ...shop, projections: [accounts(1), addresses(1)] });
  await pay(20);
  const writer = await site.deploy(release);
  const kept = await pay(300);
  expect(await stored(dir)).toContain(encoded(EMAIL));

  const erase = (dryRun: boolean) =>
    writer.erase({ table: 'customers', key: 'ada' }, { fields: { email: 'erased' }, dryRun });
  for (const { lostHistory } of [await erase(true), await erase(false)])
    expect(lostHistory).toMatchObject([
      { projection: 'accounts', versions: 2, states: [{ from: removed }] },
      { projection: 'addresses' },
    ]);

  async function checkStores(): Promise<void> {
    for (const store of site.stores() as unknown as (typeof writer)[]) {
      await expect(store.history('accounts', 'bob')).rejects.toMatchObject({ code: 'ProjectionStale' });
      const history = await store.history('accounts', 'bob', { from: kept });
      expect(history.map(({ after }) => after?.paid)).toEqual([321]);
      expect(await readAt(store, kept, (db) => db.accounts.get('bob')?.paid)).toBe(321);
      await expect(readAt(store, removed, (db) => db.accounts.size)).rejects.toMatchObject({
        code: 'ProjectionStale',
      });
      expect(Array.from(store.now().addresses.scan(), ({ email }) => email)).toEqual(['bob@example.org', 'erased']);
      store.check({ report: true });
    }
  }
  await checkStores();
  await site.deploy(release);
  await checkStores();
  await deployment.close();
  const text = await stored(dir);
  expect([EMAIL, encoded(EMAIL), 'bob@example.org'].map((one) => text.includes(one))).toEqual([false, false, true]);
});
