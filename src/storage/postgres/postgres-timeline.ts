import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { PostgresClient } from './postgres-client.js';
import { isFunctionRefused } from './postgres-errors.js';

/**
 * Aurora refuses `pg_current_wal_lsn` and `pg_control_checkpoint` unless `wal_level` is `logical`, with the SQLSTATE of
 * a standby (https://github.com/mackerelio/mackerel-agent-plugins/pull/804,
 * https://github.com/DataDog/integrations-core/issues/20356). The parameter is from the section "Setting up logical
 * replication for your Aurora PostgreSQL DB cluster" of Aurora's user guide.
 */
const ADVICE =
  'memoir detects failovers with pg_control_system, pg_current_wal_lsn and pg_walfile_name. On Amazon Aurora, set ' +
  'rds.logical_replication to 1 in the parameter group of the cluster, and reboot the writer. On other servers, ' +
  'grant the role EXECUTE on these functions';

/**
 * SQL for `<cluster id>/<timeline id>/<table OID>`. These change, respectively, after a move to another server, a
 * promotion or point-in-time recovery, and the restore of a dump. The timeline id comes from the WAL file name, because
 * `pg_control_checkpoint` reports the old one until the next checkpoint.
 */
export function timelineOf(table: string): string {
  return `concat_ws('/', (select system_identifier from pg_control_system()),
    left(pg_walfile_name(pg_current_wal_lsn()), 8), ${table}::regclass::oid)`;
}

/**
 * The OID of the database, which is all that distinguishes it from its template. In PostgreSQL's manual:
 * - Each `create database` chooses a new one, so also the restore of a dump into a new database ("CREATE DATABASE").
 * - A standby and a base backup have the same files, and the folder of a database is named by its OID ("Database File
 *   Layout"). So a failover keeps it. A rename changes only `datname` in its row of `pg_database`.
 * - `pg_upgrade` keeps it from version 15 on (release notes of 15), but makes a new cluster, which the timeline shows.
 */
export const DATABASE_OID = '(select oid::text from pg_database where datname = current_database())';

/** @throws (rejects) `LogRefused` if the server is a standby, or refuses a function of `timelineOf` */
export async function checkTimeline(client: PostgresClient): Promise<void> {
  try {
    await client.query(`select ${timelineOf("'pg_class'")}`);
  } catch (error) {
    if (!(error instanceof MemoirError) || !isFunctionRefused(error.cause)) throw error;
    const [row] = await client.query('select pg_is_in_recovery()');
    throw row![0] === 't' ? error : unsupportedError(error.cause);
  }
}

function unsupportedError(cause: unknown): MemoirError {
  const message = `PostgreSQL: ${messageOf(cause)}; ${ADVICE}`;
  return new MemoirError('LogRefused', message, { reason: 'ServerUnsupported', cause });
}
