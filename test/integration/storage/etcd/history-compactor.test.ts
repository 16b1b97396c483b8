import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { etcdLog } from '../../../../src/entries/log-etcd.js';
import { platform } from '../../../../src/platform/platform.js';
import { EtcdBlockStore, type EtcdOptions } from '../../../../src/storage/etcd/etcd-block-store.js';
import { askEtcd } from '../../../support/databases/ask-etcd.js';
import { bytesOf, fill } from '../../../support/logs/block-store-contract.js';
import { observed, refused } from '../../../support/logs/block-warnings.js';
import { DatabaseCluster } from '../../../support/databases/database-cluster.js';
import { tables } from '../../../support/sharing/counters.js';

let cluster: DatabaseCluster;
let headers: Record<string, string>;
beforeEach(async () => {
  cluster = await DatabaseCluster.start('etcd', { nodes: 1, args: ['--bcrypt-cost', '4'] });
  onTestFinished(() => cluster.stop()); // after the stores have closed
  headers = {};
});

const ask = <A>(path: string, body: object = {}) => askEtcd<A>(cluster.urls[0]!, path, body, headers);

function open(options: Partial<EtcdOptions> = {}) {
  return observed(new EtcdBlockStore({ name: 'log', endpoints: cluster.urls, ...options }));
}

/** Appends blocks and removes them. Returns the last revision that has them. */
async function leaveGarbage(store: EtcdBlockStore): Promise<string> {
  const { last } = await store.range();
  await fill(store, last + 3, last + 1);
  const { header } = await ask<{ header: { revision: string } }>('kv/range', { key: btoa('a') });
  await store.truncate(last + 3);
  return header.revision;
}

const readMarkers = () => ask('kv/range', { key: btoa('log:compaction:'), range_end: btoa('log:compaction;') });

/** The compactor writes a marker after it has looked for the keys of other programs. */
const untilMarked = () => expect.poll(readMarkers).toHaveProperty('kvs');

function hasRevision(revision: string): Promise<boolean> {
  return ask('kv/range', { key: btoa('a'), revision }).then(
    () => true,
    (error: Error) => {
      expect(error.message).toContain('required revision has been compacted');
      return false;
    },
  );
}

describe('by default, memoir', () => {
  it('compacts a cluster that has only logs when it closes', async () => {
    const other = open({ name: 'apps/other', revisionsKeptMs: Infinity }).store;
    await fill(other, 2);
    for (const name of ['a', 'b']) await other.put(name, bytesOf('value'));
    await other.delete('a');
    for (let run = 0; run < 3; run++) {
      const { store, warnings } = open();
      const revision = await leaveGarbage(store);
      await untilMarked();
      expect(await hasRevision(revision)).toBe(true);
      await store.close();
      expect(await hasRevision(revision)).toBe(false);
      expect(warnings).toEqual([]);
    }
  });

  it('does not compact an etcd that other programs use, and recommends auto-compaction once', async () => {
    for (const key of ['/registry/pods', 'log:config', 'shop:value:1', 'zookeeper']) {
      await ask('kv/put', { key: btoa(key) });
      const { store, warnings } = open();
      await leaveGarbage(store);
      await expect.poll(() => warnings).toHaveLength(1);
      // As a lock does.
      await ask('kv/deleterange', { key: btoa(key) });
      await leaveGarbage(store);
      await store.close();
      expect(await hasRevision('1')).toBe(true);
      expect(warnings).toEqual([expect.stringMatching(/keys of other programs.*--auto-compaction-retention/)]);
    }
  });

  it('notices keys that another program has written since the last check', async () => {
    const { store, warnings } = open();
    await leaveGarbage(store);
    await untilMarked();
    await ask('kv/put', { key: btoa('config') });
    await store.close();
    expect(await hasRevision('1')).toBe(true);
    expect(warnings).toHaveLength(1);
  });
});

describe('with revisionsKeptMs, memoir', () => {
  it('compacts a shared cluster after that time, also for values that were replaced', async () => {
    await ask('kv/put', { key: btoa('config') });
    const { store, warnings } = open({ revisionsKeptMs: 500 });
    for (const text of ['first', 'second']) await store.put('heartbeat', bytesOf(text));
    await expect.poll(() => hasRevision('3')).toBe(false);
    expect(warnings).toEqual([]);
    await expect.poll(readMarkers).not.toHaveProperty('kvs');
  });

  it('leaves revisions that are too recent at close for the next process to compact', async () => {
    const start = Date.now();
    const clock = vi.spyOn(platform, 'clock').mockReturnValue(start);
    onTestFinished(() => clock.mockRestore());
    const first = open({ revisionsKeptMs: 60_000 }).store;
    const old = await leaveGarbage(first);
    await first.close();
    expect(await hasRevision(old)).toBe(true);
    clock.mockReturnValue(start + 60_000);
    const second = open({ revisionsKeptMs: 60_000 }).store;
    const young = await leaveGarbage(second);
    await second.close();
    expect([await hasRevision(old), await hasRevision(young)]).toEqual([false, true]);
  });

  it('neither compacts nor warns if it is Infinity', async () => {
    const { store, warnings } = open({ revisionsKeptMs: Infinity });
    await leaveGarbage(store);
    await store.close();
    expect([await hasRevision('1'), warnings]).toEqual([true, []]);
  });
});

describe('a user with the permissions that the docs name', () => {
  const app = { username: 'app', password: 'secret' };
  const perm = { permType: 'READWRITE', key: btoa('log:'), range_end: btoa('log;') };
  beforeEach(async () => {
    for (const name of ['root', 'app']) {
      await ask('auth/role/add', { name });
      await ask('auth/user/add', { name, password: 'secret' });
      await ask('auth/user/grant', { user: name, role: name });
    }
    await ask('auth/role/grant', { name: 'app', perm });
    await ask('auth/enable');
    const { token } = await ask<{ token: string }>('auth/authenticate', { name: 'root', password: 'secret' });
    headers = { authorization: token };
  });

  it('uses the log, and is told that it cannot know about other programs', async () => {
    const { store, warnings } = open(app);
    await leaveGarbage(store);
    await store.put('name', bytesOf('value'));
    await store.delete('name');
    await store.close();
    expect(await hasRevision('1')).toBe(true);
    expect(warnings).toEqual([expect.stringMatching(/may not see.*--auto-compaction-retention/)]);
  });

  it('is told that its password has changed, and goes on when that is undone', async () => {
    const errors: unknown[] = [];
    const log = etcdLog({ name: 'log', endpoints: cluster.urls, revisionsKeptMs: Infinity, ...app });
    const store = await openStore({ tables, log, retain: 'all', onError: (error) => void errors.push(error) });
    onTestFinished(() => store.close());
    const put = (value: number) => store.transact((tx) => void tx.counters.put({ name: 'a', value }));
    await put(1);
    await ask('auth/user/changepw', { name: 'app', password: 'another' });
    const wrongPassword = refused(/check username and password/);
    await expect(put(2)).rejects.toMatchObject(wrongPassword);
    await expect.poll(() => errors).toMatchObject([wrongPassword]);
    await ask('auth/user/changepw', { name: 'app', password: 'secret' });
    await put(3);
  });

  it('is told what it needs when the permission is revoked', async () => {
    const { store } = open(app);
    await fill(store, 1);
    await ask('auth/role/revoke', { role: 'app', key: perm.key, range_end: perm.range_end });
    await expect(store.append(2, bytesOf('block'))).rejects.toMatchObject(refused(/permission denied.*readwrite/));
  });
});
