import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { nodeHost } from '../../storage/file/host/node-host.js';
import {
  backUpEmptyLog,
  backUpLog,
  BEGIN_READING,
  restoreLog,
} from '../../storage/postgres/maintenance/log-maintenance.js';
import { withPooledConnection } from '../../storage/postgres/maintenance/single-connection.js';
import { TransactionStore } from '../../storage/postgres/maintenance/transaction-store.js';
import type { Query } from '../../storage/postgres/postgres-client.js';
import { channelOf } from '../../storage/postgres/postgres-tables.js';
import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import type { Catalog } from '../catalog.js';
import { existsError } from '../fleet/copy-checks.js';
import type { StoreCopies } from '../fleet/fleet-types.js';
import { beingDeletedError } from '../store-names.js';
import { catalogStatements } from './catalog-statements.js';
import type { LeaseParts } from './process-lease.js';

/** Copies stores out of PostgreSQL, and into it. A copy is one transaction, which includes the row of the catalog. */
export function postgresCopies(
  parts: LeaseParts,
  catalog: Pick<Catalog, 'has' | 'purge'>,
  codec: ByteCodec,
): StoreCopies {
  const { client, tables, fleet } = parts;
  const host = nodeHost();
  // Copies run one at a time: each holds a connection for long, and commits and the lease need the others.
  const queue = new SerialQueue();
  const connected = <A>(work: (query: Query) => Promise<A>) => queue.run(() => withPooledConnection(client, work));
  const placeOf = (log: string) => ({ ...tables, name: log, channel: channelOf(tables, log), sender: '' });
  const findLog = `select log from ${tables.stores} where fleet = $1 and name = $2 and not is_deleted`;
  const createDue = `insert into ${tables.stores} (fleet, name, log, wake_at) values ($1, $2, $3, 0)
    on conflict do nothing returning 1`;
  const { markReplaced } = catalogStatements(tables);
  return {
    codec,
    export: (name, dir) =>
      connected(async (query) => {
        await query(BEGIN_READING);
        const [row] = await query(findLog, [fleet, name]);
        const store = row && new TransactionStore(query, placeOf(row[0]!));
        const isEmpty = store !== undefined && (await store.range()).last === 0;
        const report = store && (await (isEmpty ? backUpEmptyLog(dir, host) : backUpLog(store, dir, host)));
        await query('rollback');
        return report;
      }),
    async import(name, dir, { replace = false, ...moment }) {
      if (!replace && (await catalog.has(name))) throw existsError(name);
      if (!(await catalog.purge(name))) throw beingDeletedError(name);
      const log = `${fleet}/${platform.lineage()}`;
      return connected(async (query) => {
        const imported = await restoreLog(query, placeOf(log), dir, moment);
        const isCreated = (await query(createDue, [fleet, name, log])).length > 0;
        if (!isCreated && !replace) throw existsError(name);
        if (!isCreated && (await query(markReplaced, [fleet, name, log])).length === 0) throw beingDeletedError(name);
        await query('commit');
        return imported;
      });
    },
  };
}
