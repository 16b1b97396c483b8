import { beforeAll, describe } from 'vitest';

import { EtcdBlockStore } from '../../../../src/storage/etcd/etcd-block-store.js';
import { JetStreamBlockStore } from '../../../../src/storage/jetstream/jetstream-block-store.js';
import { PostgresBlockStore } from '../../../../src/storage/postgres/postgres-block-store.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';
import { PostgresServer } from '../../../support/databases/postgres-server.js';
import { testLeasedConsumers, type Connect } from '../../../support/sharing/leased-consumers.js';

const databases: Record<string, () => Promise<{ server: { stop(): Promise<void> }; connect: Connect }>> = {
  async PostgreSQL() {
    const server = await PostgresServer.start();
    return { server, connect: (name) => PostgresBlockStore.open({ name, connectionString: server.url }) };
  },
  async etcd() {
    const server = await DatabaseCluster.start('etcd', { nodes: 1 });
    return {
      server,
      connect: (name) =>
        Promise.resolve(new EtcdBlockStore({ name, endpoints: server.urls, revisionsKeptMs: Infinity })),
    };
  },
  async JetStream() {
    const server = await DatabaseCluster.start('nats', { nodes: 1 });
    return { server, connect: (name) => JetStreamBlockStore.open({ name, servers: server.urls, replicas: 1 }) };
  },
};

describe.each(Object.entries(databases))('named consumers in %s', (_, start) => {
  let database: Awaited<ReturnType<typeof start>>;
  beforeAll(async () => {
    database = await start();
    return () => database.server.stop();
  });
  testLeasedConsumers((name) => database.connect(name), 450);
});
