import { setTimeout as sleep } from 'node:timers/promises';

import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { JetStreamBlockStore } from '../../../../src/storage/jetstream/jetstream-block-store.js';
import { blockStoreContract, type BlockDatabase } from '../../../support/logs/block-store-contract.js';
import { DatabaseCluster, natsVersion } from '../../../support/databases/database-cluster.js';
import { lostConnections } from '../../../support/databases/lost-connections.js';
import { nodeFailures } from '../../../support/databases/node-failures.js';

let cluster: DatabaseCluster;
beforeAll(async () => void (cluster = await DatabaseCluster.start('nats')), 60_000);
afterAll(() => cluster.stop());

const database: BlockDatabase = {
  open: (name, timeoutMs) =>
    JetStreamBlockStore.open({ name, servers: cluster.urls, ...(timeoutMs !== undefined && { timeoutMs }) }),
};

blockStoreContract('JetStream', () => Promise.resolve(database));
lostConnections({
  cluster: () => cluster,
  // Otherwise the client learns the addresses of the servers, and reconnects past the proxy.
  open: (name, { port }) =>
    JetStreamBlockStore.open({
      name,
      servers: [`nats://127.0.0.1:${port}`],
      connection: { ignoreClusterUpdates: true },
    }),
  encode: (block) => block,
});

it('refuses blocks while there is no space, and goes on when old ones are removed', async () => {
  const store = await JetStreamBlockStore.open({ name: 'space', servers: cluster.urls, streamBytesMax: 2 ** 23 });
  onTestFinished(() => store.close());
  const block = new Uint8Array(2 ** 19).fill(1);
  let last = 0;
  const fillUp = async (): Promise<void> => {
    for (;;) {
      await store.append(last + 1, block);
      last++;
    }
  };
  await expect(fillUp()).rejects.toMatchObject({ code: 'LogRefused', message: expect.stringMatching(/space.*remove/) });
  expect(last).toBeGreaterThan(10);
  // An append whose answer was lost can still be found.
  expect(Buffer.compare((await store.append(last, block))!, block)).toBe(0);

  await store.truncate(last);
  expect(await store.append(last + 1, block)).toBe(undefined);
  expect(await store.range()).toEqual({ first: last, last: last + 1 });
});

async function leader(log: string): Promise<number> {
  const connection = await connect({ servers: [...cluster.urls] });
  try {
    // JetStream 2.9 often loses acknowledged blocks if its leader fails while another node is still catching up.
    for (; ; await sleep(20)) {
      // It is unavailable during an election.
      const asked = jetstreamManager(connection).then(({ streams }) => streams.info(`memoir_${log}_blocks`));
      const { leader: name, replicas = [] } = (await asked.catch(() => undefined))?.cluster ?? {};
      if (name !== undefined && replicas.length === 2 && replicas.every(({ current }) => current))
        return Number(name.replace('node', ''));
    }
  } finally {
    await connection.close();
  }
}

// On a busy machine, old versions lose some even so: see docs/storage/shared-log.md.
const losesBlocks = natsVersion().localeCompare('2.12.3', 'en', { numeric: true }) < 0;
nodeFailures(() => ({ database, cluster, leader }), losesBlocks ? 3 : 0);
