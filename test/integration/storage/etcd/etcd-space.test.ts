import { expect, it, onTestFinished } from 'vitest';

import { EtcdBlockStore } from '../../../../src/storage/etcd/etcd-block-store.js';
import { askEtcd } from '../../../support/databases/ask-etcd.js';
import { bytesOf, fill, textOf } from '../../../support/logs/block-store-contract.js';
import { DatabaseCluster, type ClusterOptions } from '../../../support/databases/database-cluster.js';

async function start(options?: ClusterOptions): Promise<DatabaseCluster> {
  const cluster = await DatabaseCluster.start('etcd', options);
  onTestFinished(() => cluster.stop());
  return cluster;
}

function open(cluster: DatabaseCluster): EtcdBlockStore {
  const store = new EtcdBlockStore({ name: 'log', endpoints: cluster.urls, revisionsKeptMs: Infinity });
  onTestFinished(() => store.close());
  return store;
}

/** Removes the history of etcd up to now. */
async function compact({ urls }: DatabaseCluster): Promise<void> {
  const { header } = await askEtcd<{ header: { revision: string } }>(urls[0]!, 'kv/range', { key: 'YQ==' });
  await askEtcd(urls[0]!, 'kv/compaction', { revision: header.revision, physical: true });
}

it('refuses blocks while the database is full, and goes on when an operator has freed space', async () => {
  const cluster = await start({ bytesMax: 2 ** 24 });
  const store = open(cluster);
  const block = new Uint8Array(2 ** 20).fill(1);
  let last = 0;
  const fillUp = async (): Promise<void> => {
    for (;;) {
      await store.append(last + 1, block);
      last++;
    }
  };
  const full = { code: 'LogRefused', message: expect.stringMatching(/full.*defragment.*disarm/) };
  await expect(fillUp()).rejects.toMatchObject(full);
  await expect(store.put('name', bytesOf('value'))).rejects.toMatchObject(full);
  expect(last).toBeGreaterThan(2);
  expect(await store.range()).toEqual({ first: 1, last });

  await store.truncate(last);
  const ask = <A>(path: string, body: object, url = cluster.urls[0]!): Promise<A> => askEtcd<A>(url, path, body);
  await compact(cluster);
  for (const url of cluster.urls) await ask('maintenance/defragment', {}, url);
  const { alarms } = await ask<{ alarms: object[] }>('maintenance/alarm', { action: 'GET' });
  for (const alarm of alarms) await ask('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });

  expect(await store.append(last + 1, block)).toBe(undefined);
  expect(await store.range()).toEqual({ first: last, last: last + 1 });
});

it('follows without a gap when the history of etcd is compacted meanwhile', async () => {
  const cluster = await start();
  const store = open(cluster);
  const following = store.follow(1, new AbortController().signal);
  const next = async (): Promise<string> => textOf((await following.next()).value as Uint8Array);
  const first = next();
  await fill(store, 10);
  expect(await first).toBe('block 1');
  await compact(cluster);
  await fill(store, 12, 11);
  for (let index = 2; index <= 12; index++) expect(await next()).toBe(`block ${index}`);
});
