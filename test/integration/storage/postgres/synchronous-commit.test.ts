import { join } from 'node:path';

import * as t from 'io-ts';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { catalogStatements } from '../../../../src/tenants/postgres/catalog-statements.js';
import { catalogTablesIn } from '../../../../src/tenants/postgres/catalog-tables.js';
import { PgBouncer, PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const TABLES = ['memoir_blocks', 'memoir_mirrors', 'memoir_processes', 'memoir_stores', 'memoir_values'];

let server: PostgresServer;
// The long delay keeps the WAL writer from saving unsynced commits by chance.
beforeAll(async () => void (server = await PostgresServer.start(['wal_writer_delay=10s'])), 120_000);
afterAll(() => server.stop());

/** Writes through logs, snapshots, consumers, an erasure, a mirror and the catalog of tenants. */
async function writeEverything(pool: pg.Pool, schema: string, name: string): Promise<void> {
  await using store = await openStore({ tables, environment: 'test', log: postgresLog({ pool, schema, name }) });
  await store.transact((tx) => tx.notes.insert({ id: 'ada' }));
  await store.saveSnapshot();
  store.changes({ name: 'search', from: 'now' }).subscribe().unsubscribe();
  await store.erase({ table: 'notes', key: 'ada' });
  await using copy = mirror(store, { postgres: pool, schema, name, prefix: name, tables: ['notes'] });
  await copy.sync();

  await using teams = await openStores({ tables, logs: postgresLogs({ pool, schema, name }) });
  const names = ['a', 'b', 'c'];
  for (const one of names) await teams.create(one);
  for (const id of ['1', '2'])
    await Promise.all(names.map((one) => teams.use(one, (team) => team.transact((tx) => tx.notes.insert({ id })))));
  const dir = join(testFolder(), 'a');
  await teams.export('a', dir);
  await teams.import('b', dir, { replace: true });
  await teams.delete('c');
}

it.each([
  ['off', 'on', 'directly'],
  ['off', 'on', 'pooled'],
  ['local', 'local', 'directly'],
  ['remote_apply', 'remote_apply', 'pooled'],
])('where synchronous_commit is %s, commits with %s, and changes no session (%s)', async (given, expected, way) => {
  await server.set('synchronous_commit', given);
  const bouncer = way === 'pooled' ? await PgBouncer.start(server) : undefined;
  onTestFinished(() => bouncer?.stop());
  const pool = new pg.Pool({ connectionString: (bouncer ?? server).url, max: 3, idleTimeoutMillis: 0 });
  onTestFinished(() => pool.end());
  const schema = `${given}_${way}`;
  await writeEverything(pool, schema, 'first');
  // A deferred trigger runs at the commit.
  const triggerOn = (name: string) => `create constraint trigger note after insert or update or delete
    on ${schema}.${name} initially deferred for each row execute function ${schema}.note()`;
  await pool.query(`create table ${schema}.seen (name text, setting text);
    create function ${schema}.note() returns trigger language plpgsql as $$ begin
      insert into ${schema}.seen values (tg_table_name, current_setting('synchronous_commit')); return null; end $$;
    ${TABLES.map(triggerOn).join(';')}`);
  await writeEverything(pool, schema, 'second');
  const seen = await sql(server.url, `select distinct * from ${schema}.seen order by 1`);
  expect(seen).toEqual(TABLES.map((name) => [name, expected]));
  const show = () => pool.query("select current_setting('synchronous_commit') as setting, pg_sleep(0.1)");
  const sessions = await Promise.all([show(), show(), show()]);
  expect(sessions.map(({ rows }) => rows[0].setting)).toEqual([given, given, given]);
});

it('has the setting in every statement of the catalog that writes outside a transaction', () => {
  const { markReplaced: _, ...statements } = catalogStatements(catalogTablesIn('public'));
  const writes = Object.values(statements)
    .flat()
    .filter((text) => /\b(insert|update|delete) /.test(text));
  expect([writes.length, writes.filter((text) => !text.includes('synchronous_commit'))]).toEqual([12, []]);
});

it('loses no acknowledged write in a crash of a server with synchronous_commit = off', async () => {
  await server.set('synchronous_commit', 'off');
  const log = () => postgresLog({ connectionString: server.url, name: 'crash', writers: 'many' });
  await using store = await openStore({ tables, log: log(), onError() {} });
  for (let id = 0; id < 50; id++) await store.transact((tx) => tx.notes.insert({ id: String(id) }));
  await server.restart();
  await using reopened = await openStore({ tables, log: log(), readOnly: true });
  expect(reopened.now().notes.size).toBe(50);
});
