import { DatabaseCluster } from '../../test/support/databases/database-cluster.js';
import { PostgresServer } from '../../test/support/databases/postgres-server.js';

/** Runs `body` with a database on this machine: PostgreSQL, or three nodes of etcd or JetStream. */
export async function withDatabase<A>(
  engine: string,
  isSynced: boolean,
  body: (urls: readonly string[]) => Promise<A>,
): Promise<A> {
  const database =
    engine === 'postgres'
      ? await PostgresServer.start()
      : await DatabaseCluster.start(engine === 'etcd' ? 'etcd' : 'nats', { isSynced });
  try {
    return await body(database instanceof PostgresServer ? [database.url] : database.urls);
  } finally {
    await database.stop();
  }
}
