import { createHash } from 'node:crypto';

import pg from 'pg';

import { MemoirError } from '../../platform/errors.js';
import type { LogCaps } from '../../log/byte-log.js';
import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import type { PostgresClient, Query } from './postgres-client.js';

/** The qualified and quoted names of the tables. */
export interface LogTables {
  readonly blocks: string;
  readonly values: string;
}

/** A client that stops in the middle of a transaction blocks others for this long, in ms. */
const IDLE_MS = 5000;

/**
 * The wait for a lock, in ms, after which a statement is sent again. A session does not notice that its client is gone
 * while it waits, so without a limit repeated attempts would use up the server's connections.
 */
export const LOCK_MS = 2000;

/** Hashes a list of names to 16 hexadecimal digits. */
export function digestOf(...names: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(names)).digest('hex').slice(0, 16);
}

/** Begins a transaction, and takes the advisory lock for `digest`. It sees the writes of earlier lock holders. */
export async function beginExclusive(query: Query, digest: string): Promise<void> {
  await query(`begin isolation level read committed;
    set local idle_in_transaction_session_timeout = ${IDLE_MS};
    set local lock_timeout = ${LOCK_MS};
    select pg_advisory_xact_lock(${BigInt(`0x${digest}`) >> 1n}), ${SYNC_COMMIT}`);
}

export function tablesIn(schema: string): LogTables {
  const quoted = pg.escapeIdentifier(schema);
  return { blocks: `${quoted}.memoir_blocks`, values: `${quoted}.memoir_values` };
}

/** The channel on which the appends to a log are announced. */
export function channelOf({ blocks }: LogTables, name: string): string {
  return `memoir_${digestOf(blocks, name)}`;
}

/** Finds the tables, and creates them if they are missing. */
export async function openTables(client: PostgresClient, given: string | undefined): Promise<LogTables> {
  const schema = given ?? (await defaultSchema(client));
  const quoted = pg.escapeIdentifier(schema);
  const tables = tablesIn(schema);
  await client.run(async (query) => {
    const [[hasSchema, hasTables]] = (await query(
      'select to_regnamespace($1) is not null, to_regclass($2) is not null and to_regclass($3) is not null',
      [quoted, tables.blocks, tables.values],
    )) as [[string, string]];
    // Check first: even `create … if not exists` needs the CREATE privilege, and can fail in concurrent sessions.
    if (hasTables === 't') return;
    await beginExclusive(query, digestOf(schema));
    if (hasSchema !== 't') await query(`create schema if not exists ${quoted}`);
    await query(`
      create table if not exists ${tables.blocks} (
        log text collate "C", index bigint, block bytea not null, primary key (log, index));
      create table if not exists ${tables.values} (
        log text collate "C", name text collate "C", value bytea not null, primary key (log, name));
      commit`);
  });
  return tables;
}

export async function defaultSchema(client: PostgresClient): Promise<string> {
  const [[schema]] = (await client.query(`select coalesce(
    (select nspname from pg_class join pg_namespace n on n.oid = relnamespace
      where pg_class.oid = to_regclass('memoir_blocks')),
    current_schema())`)) as [[string | null]];
  if (schema !== null) return schema;
  const message = 'PostgreSQL: the role may use no schema of its search_path; grant it USAGE, or set the option schema';
  throw new MemoirError('LogRefused', message);
}

/** Derives the durability of a commit from the session's settings. See "Write Ahead Log" in the manual. */
export async function readDurability(client: PostgresClient): Promise<LogCaps['durability']> {
  const [[fsync, commit, standbys]] = (await client.query(
    `select current_setting('fsync'), current_setting('synchronous_commit'),
      current_setting('synchronous_standby_names')`,
  )) as [[string, string, string]];
  if (fsync === 'off') return 'os';
  // `SYNC_COMMIT` turns `off` into `on`.
  return standbys.trim() !== '' && ['off', 'on', 'remote_apply'].includes(commit) ? 'quorum' : 'fsync';
}
