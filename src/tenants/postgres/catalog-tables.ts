import pg from 'pg';
import type { PostgresClient } from '../../storage/postgres/postgres-client.js';
import {
  beginExclusive,
  defaultSchema,
  digestOf,
  openTables,
  tablesIn,
  type LogTables,
} from '../../storage/postgres/postgres-tables.js';
import { checkTimeline } from '../../storage/postgres/postgres-timeline.js';
import { MemoirError } from '../../platform/errors.js';

/** The qualified and quoted names of the tables. */
export interface CatalogTables extends LogTables {
  readonly stores: string;
  readonly processes: string;
}

export function catalogTablesIn(schema: string): CatalogTables {
  const quoted = pg.escapeIdentifier(schema);
  return { ...tablesIn(schema), stores: `${quoted}.memoir_stores`, processes: `${quoted}.memoir_processes` };
}

/** Finds the tables, and creates nothing. @throws (rejects) `LogRefused` if they are missing */
export async function findCatalogTables(client: PostgresClient, given: string | undefined): Promise<CatalogTables> {
  const schema = given ?? (await defaultSchema(client));
  const tables = catalogTablesIn(schema);
  if (await hasTable(client, tables.stores)) return tables;
  throw new MemoirError('LogRefused', `PostgreSQL: the schema ${schema} has no stores: check the URL and \`schema\``);
}

async function hasTable(client: PostgresClient, table: string): Promise<boolean> {
  return (await client.query('select to_regclass($1) is not null', [table]))[0]![0] === 't';
}

/** Finds the tables, and creates them if they are missing. src/log/format/format.md describes their columns. */
export async function openCatalogTables(client: PostgresClient, given: string | undefined): Promise<CatalogTables> {
  await checkTimeline(client);
  const schema = given ?? (await defaultSchema(client));
  await openTables(client, schema);
  const tables = catalogTablesIn(schema);
  const { stores, processes } = tables;
  if (await hasTable(client, stores)) return tables;
  await client.run(async (query) => {
    await beginExclusive(query, digestOf(schema));
    await query(`
      create table if not exists ${processes} (
        id text collate "C" primary key, fleet text collate "C" not null, address text, has_room boolean not null,
        expires timestamptz not null, server_start timestamptz not null);
      create table if not exists ${stores} (
        fleet text collate "C", name text collate "C", log text collate "C" not null,
        owner text collate "C" references ${processes} on delete set null,
        guests text[] collate "C" not null default '{}',
        wake_at bigint, guest_wake_at bigint, is_deleted boolean not null default false,
        primary key (fleet, name));
      create index if not exists memoir_stores_owned on ${stores} (owner) where owner is not null;
      create index if not exists memoir_stores_due on ${stores} (fleet, wake_at)
        where owner is null and wake_at is not null;
      create index if not exists memoir_stores_deleted on ${stores} (fleet) where is_deleted;
      commit`);
  });
  return tables;
}
