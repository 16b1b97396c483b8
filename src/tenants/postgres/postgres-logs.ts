import type { SharedLogOptions } from '../../storage/blocks/shared-log.js';
import { PostgresClient } from '../../storage/postgres/postgres-client.js';
import { postgresLog } from '../../storage/postgres/postgres-log.js';
import { POSTGRES_OPTIONS, type PostgresOptions } from '../../storage/postgres/postgres-options.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { StoreLogs } from '../catalog.js';
import { checkStoreName } from '../store-names.js';
import { findCatalogTables, openCatalogTables } from './catalog-tables.js';
import { PostgresCatalog } from './postgres-catalog.js';

/** Options of `postgresLogs`: how to reach PostgreSQL and this process, and those of `postgresLog` for each store. */
export interface PostgresLogsOptions
  extends Omit<PostgresOptions, 'name'>, Pick<SharedLogOptions, 'codec' | 'keep' | 'snapshotEvery'> {
  /** Tells these stores from others in the same schema, which may have other definitions. Default: `stores`. */
  readonly name?: string;
  /**
   * The URL at which other processes reach the handler of this one. Without it, they forward no requests to it. It
   * needs a path only if your framework strips that from requests. If the owner of a store does not answer within 10 s,
   * another process serves the request as a guest, and tells `onError`. Default: none.
   */
  readonly address?: string | undefined;
  /** How long a process may be silent before others take its stores, in ms. Default: 3,000. */
  readonly takeoverMs?: number;
}

const OPTIONS = [...POSTGRES_OPTIONS, 'name', 'address', 'takeoverMs', 'timeoutMs', 'codec', 'keep', 'snapshotEvery'];

/**
 * Keeps many stores in PostgreSQL, and spreads the open ones over all processes that use them. For the option `logs` of
 * `openStores`. It needs the package `pg`.
 *
 * A process above 80 % of its limits leaves new requests and wake-ups to those that have room. A guest closes a store
 * after two idle seconds. The owner sees a guest's writes a moment later, or after `store.sync()`.
 *
 * The role needs the grants of `postgresLog` on two more tables, `memoir_stores` and `memoir_processes`. The logs have
 * many writers, so no commit depends on who the owner is. Transaction bodies can therefore run again.
 *
 * - The owner of a store is the process that opened it first. Open stores do not move when you add a process.
 * - `use` works in every process. If another one owns the store, this one loads it too, as a guest, and catches up
 *   before each `use`. The owner does not: to read another process's latest write there, call `await store.sync()`
 *   first.
 * - `close` hands the stores over. If a process dies or hangs, its stores are released after `takeoverMs`.
 * - In PostgreSQL, a process has one connection beside its pool, and up to four more for mirrors. With pools of 10,
 *   nine processes use up the default `max_connections`.
 * - Size PostgreSQL by the commits, since an idle open store costs it little. Concurrent commits of a process share a
 *   statement, so a few busy processes cost it less than many quiet ones.
 *
 * Let clients send their credentials in HTTP headers. The process that owns the store calls `authenticate` again on a
 * forwarded request, which has no TLS client certificate. A `Set-Cookie` header from that process does not reach the
 * browser.
 *
 * To outgrow one database, call `openStores` for each, and divide the memory among them. Note in an ordinary store
 * where each tenant is, and give each set of stores a handler with its own `prefix` and `address`.
 *
 * @throws `OptionInvalid`
 * @example
 * ```ts ignore it needs PostgreSQL
 * const teams = await openStores({ tables, logs: postgresLogs({ pool, address: 'http://10.0.0.7:3000/api' }) });
 * ```
 */
export function postgresLogs(options: PostgresLogsOptions): StoreLogs<true> {
  checkOptions('postgresLogs', options, OPTIONS);
  const { name: fleet = 'stores', address, ...given } = options;
  // `postgresLog` checks the values.
  const { takeoverMs, keep } = postgresLog({ ...given, name: fleet });
  checkStoreName(fleet);
  if (address !== undefined && !(typeof address === 'string' && /^https?:/i.test(address) && URL.canParse(address))) {
    const message = `address must be a URL such as http://10.0.0.7:3000, got ${show(address)}`;
    throw new MemoirError('OptionInvalid', message, { path: 'address' });
  }
  const open = async (tablesOf: typeof openCatalogTables): Promise<PostgresCatalog> => {
    const client = new PostgresClient(given);
    const tables = await tablesOf(client, given.schema).catch(async (error: unknown) => {
      await client.close();
      throw error;
    });
    client.waitsForPrimary = true;
    const ofLog = { ...given, connectionString: undefined, pool: client.pool, writers: 'many' } as const;
    const logNamed = (name: string) => postgresLog({ ...ofLog, name });
    return new PostgresCatalog({ client, tables, fleet, address, takeoverMs, logNamed });
  };
  // `read` can use the same class, because a catalog takes no lease until its first claim or poll.
  return {
    isShared: true,
    ...(keep !== undefined && { keep }),
    open: () => open(openCatalogTables),
    read: () => open(findCatalogTables),
  };
}
