import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { EtcdBlockStore } from '../../../../src/storage/etcd/etcd-block-store.js';
import { askEtcd } from '../../../support/databases/ask-etcd.js';
import { blockStoreContract, type BlockDatabase } from '../../../support/logs/block-store-contract.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';
import { lostConnections } from '../../../support/databases/lost-connections.js';
import { nodeFailures } from '../../../support/databases/node-failures.js';

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader: string;
}

let cluster: DatabaseCluster;
beforeAll(async () => void (cluster = await DatabaseCluster.start('etcd')), 60_000);
afterAll(() => cluster.stop());

const database: BlockDatabase = {
  open(name, timeoutMs) {
    const options = { name, endpoints: cluster.urls, ...(timeoutMs !== undefined && { timeoutMs }) };
    return Promise.resolve(new EtcdBlockStore(options));
  },
};

blockStoreContract('etcd', () => Promise.resolve(database));

it('compares the first bytes of a block, also the lowest and the highest ones', async () => {
  const store = await database.open('prefixes');
  onTestFinished(() => store.close());
  const blocks = [[0], [0, 0], [0, 255], [0, 255, 255], [1], [1, 0], [1, 0, 7], [254, 255], [255], [255, 255]];
  for (const [i, block] of blocks.entries()) {
    await store.append(i + 1, Uint8Array.from(block));
    const found = await Promise.all(blocks.map((prefix) => store.matches!(i + 1, { prefix: Uint8Array.from(prefix) })));
    expect(found).toEqual(blocks.map((prefix) => prefix.every((byte, at) => byte === block[at])));
  }
});

lostConnections({
  cluster: () => cluster,
  open: (name, { port }) => Promise.resolve(new EtcdBlockStore({ name, endpoints: [`http://127.0.0.1:${port}`] })),
  encode: (block) => block,
});
nodeFailures(() => ({
  database,
  cluster,
  async leader() {
    const states = await Promise.all(cluster.urls.map((url) => askEtcd<Status>(url, 'maintenance/status')));
    return states.findIndex(({ header, leader }) => leader === header.member_id);
  },
}));
