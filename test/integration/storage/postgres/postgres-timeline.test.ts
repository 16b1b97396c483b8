import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { PostgresBlockStore } from '../../../../src/storage/postgres/postgres-block-store.js';
import { PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { tables } from '../../../support/sharing/counters.js';

let server: PostgresServer;
beforeAll(async () => void (server = await PostgresServer.start()), 120_000);
afterAll(() => server.stop());

/** Returns the URL of a new database, in which a function of the server raises an error. */
async function databaseRefusing(code: string, signature: string, returns: string): Promise<string> {
  const database = `refusing_${code}`;
  await sql(server.url, `create database ${pg.escapeIdentifier(database)}`);
  const url = server.url.replace(/postgres$/, database);
  // PostgreSQL calls a built-in function by its id, so replacing the body has no effect.
  await sql(
    url,
    `alter function ${signature} rename to built_in;
    create function pg_catalog.${signature} returns ${returns} language plpgsql
      as $$ begin raise 'the server refuses' using errcode = '${code}'; end $$`,
  );
  return url;
}

describe('the timeline of a log', () => {
  it("consists of PostgreSQL's system identifier, its eight-digit timeline id, and the table's OID", async () => {
    const store = await PostgresBlockStore.open({ connectionString: server.url, name: 'log' });
    const timeline = await store.timeline();
    await store.close();
    const [row] = await sql(
      server.url,
      "select system_identifier, 'memoir_blocks'::regclass::oid from pg_control_system()",
    );
    expect(timeline).toBe(row!.join('/00000001/'));
  });

  it.each([
    ['55000', 'pg_current_wal_lsn()', 'pg_lsn'],
    ['0A000', 'pg_walfile_name(pg_lsn)', 'text'],
    ['42501', 'pg_control_system(out system_identifier bigint)', 'bigint'],
  ])('is checked at opening: error %s from %s says what to set', async (code, signature, returns) => {
    const connectionString = await databaseRefusing(code, signature, returns);
    const refusal = {
      code: 'LogRefused',
      reason: 'ServerUnsupported',
      message: expect.stringMatching(/the server refuses; .*rds\.logical_replication to 1/) as unknown,
      cause: { code },
    };
    const log = postgresLog({ connectionString, name: 'log' });
    await expect(openStore({ tables, log })).rejects.toMatchObject(refusal);
    await expect(openStore({ tables, log, readOnly: true })).rejects.toMatchObject(refusal);
    await expect(openStores({ tables, logs: postgresLogs({ connectionString }) })).rejects.toMatchObject(refusal);
    expect(await sql(connectionString, "select to_regclass('memoir_blocks')")).toEqual([[null]]);
  });
});
