import { MemoirError, show } from '../../platform/errors.js';
import { BODY_BYTES_MAX } from '../../log/format/frame.js';

/** For ordinary blocks. PostgreSQL takes 1 GB, but a block must also cross a slow link within the time limit. */
export const BYTES_MAX = 2 ** 23;

export const DEFAULT_REBUILD_BYTES = 2 ** 26;

/** A `Pool` of the package `pg`. Only a part is declared, so that programs need no `@types/pg`. */
export interface PostgresPool {
  readonly totalCount: number;
  connect(): Promise<unknown>;
}

/**
 * How to reach PostgreSQL: by a `connectionString` or by a `pool`.
 *
 * If `synchronous_commit` is `off`, memoir sets it to `on` for each of its own transactions. memoir keeps any other
 * value, and does not change the sessions of your pool.
 */
export interface PostgresOptions {
  /** The connection URL, such as `postgres://user:password@host/database?sslmode=verify-full`. Default: none. */
  readonly connectionString?: string | undefined;
  /**
   * The program's own pool, which stays open when the store closes. One connection is enough. memoir listens to its
   * `error` event, and opens one more connection with its options for `LISTEN`. Through a pooler, or with a pool of
   * one, it polls instead: every 100 ms while the logs are idle, and up to a second apart if the pool has hundreds of
   * logs. Default: none.
   *
   * **Give the pool `connectionTimeoutMillis`.** Without it, pg never gives up connecting to a server that hangs. Such
   * attempts fill the pool, and writes keep failing after a failover.
   */
  readonly pool?: PostgresPool | undefined;
  /**
   * The schema of memoir's two tables. Default: from the `search_path`. That is the schema in it that already has the
   * tables, or else its first one.
   */
  readonly schema?: string | undefined;
  /** The name of the log: any text of at most 200 characters. All logs of a schema share its tables. */
  readonly name: string;
  /**
   * Whether this database is a copy of another one. In a copy, effects wait for `store.effects.resume`. Pass `false`
   * after `pg_upgrade` or a move, which look like one. Default: detected. A restored dump and a database made from a
   * template are copies, and a promoted standby is not. For copies that cannot be detected, give the store an
   * `environment`.
   *
   * The first writer decides, and the log records it. `true` can stay in the configuration: it pauses effects once for
   * each database, and again after a failover or restore, but does not notice a snapshot of the disk of a database that
   * had the option already. A dump of the data alone, loaded into the tables that it came from, is not detected.
   *
   * After a move with `false`, subscriptions continue or reload, but other named consumers must be reset with
   * `store.removeConsumer`. Logical replication also makes a copy that is detected. A base backup and a point-in-time
   * recovery are not detected as copies.
   */
  readonly isCopy?: boolean | undefined;
  /** How long a failed database call is retried, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number;
  /**
   * The size limit of the batch in which a projection's rebuild writes its changed rows, in bytes: from 8 to 256 MiB.
   * It also applies to an erasure, which can write those rows again. Default: 64 MiB.
   *
   * Each MiB holds about 10,000 new rows of 100 bytes, or 5,000 changed ones. Keep the option afterwards, since an
   * erasure is incomplete if its rebuild does not fit. Every process must read the batch within half of `timeoutMs`. If
   * another process becomes the writer during the rebuild, raise `takeoverMs`.
   *
   * If you roll back a change of a large table's fields, that rebuild lists every row twice. If they exceed the log's
   * limit, it lists only the changed ones. Then call `saveSnapshot` in the writer, and restart the other processes, or
   * their rows can differ.
   */
  readonly rebuildBytesMax?: number | undefined;
}

export const POSTGRES_OPTIONS = ['connectionString', 'pool', 'schema', 'isCopy', 'rebuildBytesMax'];

/** A name is part of every key, and an entry of a B-tree index has at most 2,704 bytes. */
const NAME_LENGTH_MAX = 200;

/** PostgreSQL shortens longer identifiers silently (NAMEDATALEN). */
const IDENTIFIER_BYTES_MAX = 63;

/** @throws `OptionInvalid` */
export function checkPostgresOptions(options: PostgresOptions): void {
  const { connectionString, pool, schema, name, isCopy, rebuildBytesMax = DEFAULT_REBUILD_BYTES } = options;
  if ((connectionString === undefined) === (pool === undefined))
    throw invalid('connectionString', `or pool must be given, got ${pool === undefined ? 'neither' : 'both'}`);
  // Neither value is shown: it may have a password.
  if (connectionString !== undefined && !isConnectionString(connectionString))
    throw invalid('connectionString', 'must be a URL such as postgres://user:password@host/database');
  if (pool !== undefined && !isPool(pool)) throw invalid('pool', 'must be a Pool of the package pg');
  if (isCopy !== undefined && typeof isCopy !== 'boolean')
    throw invalid('isCopy', `must be true or false, got ${show(isCopy)}`);
  if (!isText(name) || name.length > NAME_LENGTH_MAX)
    throw invalid('name', `must be a text of 1 to ${NAME_LENGTH_MAX} characters, got ${show(name)}`);
  if (schema !== undefined && (!isText(schema) || new TextEncoder().encode(schema).length > IDENTIFIER_BYTES_MAX))
    throw invalid('schema', `must be a text of 1 to ${IDENTIFIER_BYTES_MAX} bytes, got ${show(schema)}`);
  // A backup is a folder, so it could not hold a batch above the limit of folders.
  if (!Number.isInteger(rebuildBytesMax) || rebuildBytesMax < BYTES_MAX || rebuildBytesMax > BODY_BYTES_MAX)
    throw invalid(
      'rebuildBytesMax',
      `must be an integer from ${BYTES_MAX} to ${BODY_BYTES_MAX}, got ${show(rebuildBytesMax)}`,
    );
}

/** `pg` takes URLs and the paths of sockets. It would take any other text for the name of a database. */
function isConnectionString(value: unknown): boolean {
  return typeof value === 'string' && /^(?:[a-z][\w+.-]*:\/|\/)/i.test(value);
}

function isPool(value: unknown): boolean {
  const { connect, totalCount } = (value ?? {}) as Partial<PostgresPool>;
  return typeof connect === 'function' && typeof totalCount === 'number';
}

/** PostgreSQL cannot store a zero character, and UTF-8 has no lone surrogates. */
function isText(value: unknown): boolean {
  return typeof value === 'string' && value !== '' && value.isWellFormed() && !value.includes('\0');
}

function invalid(path: string, rule: string): MemoirError {
  return new MemoirError('OptionInvalid', `${path} ${rule}`, { path });
}
