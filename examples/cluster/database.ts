import { DatabaseCluster } from '../../test/support/databases/database-cluster.ts';
import { PostgresServer } from '../../test/support/databases/postgres-server.ts';

/** The nodes of a database on this machine. */
export interface Database {
  readonly urls: readonly string[];
  /** Kills a node, and says what has happened. */
  fail(): Promise<string>;
  /** Replaces that node. */
  repair(): Promise<void>;
  stop(): Promise<void>;
}

export async function startDatabase(engine: string): Promise<Database> {
  if (engine === 'postgres') return startPostgres();
  if (engine !== 'etcd' && engine !== 'jetstream') throw new Error(`use etcd, jetstream or postgres, not ${engine}`);
  const cluster = await DatabaseCluster.start(engine === 'etcd' ? 'etcd' : 'nats');
  return {
    urls: cluster.urls,
    fail: () => cluster.kill(0).then(() => 'node 0 of the database is killed'),
    repair: () => cluster.restart(0),
    stop: () => cluster.stop(),
  };
}

/** A primary and a synchronous standby. */
async function startPostgres(): Promise<Database> {
  let primary = await PostgresServer.start();
  let standby = await primary.startStandby();
  await primary.waitForStandby();
  return {
    urls: [primary.url],
    async fail() {
      await standby.takeOverFrom(primary);
      primary = standby;
      return 'the primary of PostgreSQL is killed, and its standby is promoted';
    },
    async repair() {
      standby = await primary.startStandby();
      await primary.waitForStandby();
    },
    async stop() {
      await standby.stop();
      await primary.stop();
    },
  };
}
