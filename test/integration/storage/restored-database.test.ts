import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { openStore } from '../../../src/entries/index.js';
import { etcdLog } from '../../../src/entries/log-etcd.js';
import { jetstreamLog } from '../../../src/entries/log-jetstream.js';
import { DatabaseCluster } from '../../support/databases/database-cluster.js';
import { tables } from '../../support/sharing/counters.js';

const options = { name: 'log', writers: 'many' } as const;
const logs = {
  etcd: (url: string) => etcdLog({ endpoints: [url], ...options }),
  nats: (url: string) => jetstreamLog({ servers: [url], replicas: 1, ...options }),
};

it.each(['etcd', 'nats'] as const)('notices that %s was restored from a backup', async (kind) => {
  const server = await DatabaseCluster.start(kind, { nodes: 1 });
  onTestFinished(() => server.stop());
  const errors: unknown[] = [];
  const open = async () => {
    const log = logs[kind](server.urls[0]!);
    const store = await openStore({ tables, log, retain: 'all', onError: (e) => void errors.push(e) });
    onTestFinished(() => store.close());
    return store;
  };
  const add = (store: typeof first, name: string) => store.transact((tx) => void tx.counters.put({ name, value: 1 }));
  const [data, backup] = [join(server.dir, 'node0'), join(server.dir, 'backup')];
  const first = await open();
  const { lineage } = first;
  await add(first, 'kept');
  await server.kill(0);
  cpSync(data, backup, { recursive: true });
  await server.restart(0);
  await add(first, 'lost');

  await server.kill(0);
  rmSync(data, { recursive: true });
  renameSync(backup, data);
  await server.restart(0);
  const second = await open();
  await add(second, 'other').catch(() => add(second, 'other')); // the first store may renew the lineage meanwhile

  await expect
    .poll(() => errors, { timeout: 30_000 })
    .toContainEqual(expect.objectContaining({ reason: 'LogRewound' }));
  for (const store of [first, second]) {
    await store.sync();
    expect(store.lineage).not.toBe(lineage);
    expect(['kept', 'lost', 'other'].filter((name) => store.now().counters.get(name))).toEqual(['kept', 'other']);
  }
});
