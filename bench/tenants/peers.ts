import type * as Memoir from 'memoir';
import type * as Stores from 'memoir/stores';
import type * as StoresInPostgres from 'memoir/stores/postgres';
import type pg from 'pg';
import * as z from 'zod';

export interface Peer {
  readonly name: string;
  /** Inserts one row, and resolves when it is committed. */
  readonly write: (tenant: string, id: number) => Promise<unknown>;
  readonly close: () => Promise<void>;
}

const TITLE = 'The printer on the second floor jams';

export async function insertPeer(pool: pg.Pool): Promise<Peer> {
  await pool.query('create table tickets (tenant text, id bigint, title text not null, primary key (tenant, id))');
  const text = 'insert into tickets values ($1, $2, $3)';
  return {
    name: 'prepared INSERT',
    write: (tenant, id) => pool.query({ name: 'insert', text, values: [tenant, id, TITLE] }),
    close: () => pool.end(),
  };
}

/** @param entries the URL of the folder with the entries of a build */
export async function memoirPeer(
  pool: pg.Pool,
  name: string,
  entries: string,
  tenants: readonly string[],
): Promise<Peer> {
  const { table } = (await import(`${entries}/index.js`)) as typeof Memoir;
  const { openStores } = (await import(`${entries}/stores.js`)) as typeof Stores;
  const { postgresLogs } = (await import(`${entries}/stores-postgres.js`)) as typeof StoresInPostgres;
  const tables = { tickets: table(z.object({ id: z.number(), title: z.string() }), { primaryKey: 'id' }) };
  const logs = postgresLogs({ pool, schema: name });
  const stores = await openStores({ tables, logs, environment: 'benchmark' });
  for (const tenant of tenants) await stores.create(tenant);
  return {
    name,
    write: (tenant, id) =>
      stores.use(tenant, (store) => store.transact((tx) => tx.tickets.insert({ id, title: TITLE }))),
    async close() {
      await stores.close();
      await pool.end();
    },
  };
}
