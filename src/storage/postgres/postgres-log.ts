import { checkOptions } from '../../platform/errors.js';
import { SHARED_LOG_OPTIONS, sharedLog, type SharedLogOptions, type SharedLogPlan } from '../blocks/shared-log.js';
import { PostgresBlockStore } from './postgres-block-store.js';
import { checkPostgresOptions, POSTGRES_OPTIONS, type PostgresOptions } from './postgres-options.js';

/** Options of `postgresLog`: how to reach PostgreSQL, and those of every shared log. */
export type PostgresLogOptions = PostgresOptions & SharedLogOptions;

/**
 * A log in PostgreSQL, for one process or several. It retains the whole history by default, and supports `erase`. It
 * needs the package `pg`.
 *
 * Another server that speaks its protocol must have advisory locks, `pg_control_system`, `pg_current_wal_lsn` and
 * `pg_walfile_name`. The server's settings are read when the first log of a pool opens, and reported as
 * `caps.durability`. Opening a hot standby is refused; once the log is open, calls wait for a promotion.
 *
 * In PostgreSQL, every promotion of a standby, point-in-time recovery, restored dump and `pg_upgrade` gives the log a
 * new lineage. That happens even if nothing was lost, and even if none of your processes was running.
 *
 * Amazon Aurora is not tested. It is reported to need `rds.logical_replication = 1` for a function that memoir calls;
 * otherwise, opening rejects with `ServerUnsupported`.
 *
 * With a `connectionString`, each log opens up to five connections. If you have several logs, pass them the same
 * `pool`, so that they share connections and statements. PgBouncer in transaction mode needs no setting.
 *
 * To remove a log, close its stores, and delete its rows from both `memoir_blocks` and `memoir_values`. To move one log
 * to another database, back it up to a folder with `memoir backup`, and restore that folder there.
 *
 * @param options a `connectionString` or a `pool`, the `name` of the log, and further settings; see
 *   {@link PostgresLogOptions}
 * @returns the log, for the option `log` of `openStore`
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts ignore it needs PostgreSQL
 * const log = postgresLog({ connectionString: process.env.DATABASE_URL, name: 'orders' });
 * const store = await openStore({ tables, log });
 * ```
 */
export function postgresLog(options: PostgresLogOptions): SharedLogPlan {
  checkOptions('postgresLog', options, [...POSTGRES_OPTIONS, ...SHARED_LOG_OPTIONS]);
  checkPostgresOptions(options);
  const given = { ...options };
  return sharedLog(() => PostgresBlockStore.open(given), given);
}
