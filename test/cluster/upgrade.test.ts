import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject, it } from 'vitest';

import { recoverRaft } from '../../src/fsm/raft/recover.js';
import { filesWith } from '../support/folders/folder-contents.js';
import { Cluster, FOUNDERS, until } from './cluster.js';
import type { Version } from './node-process.js';

const CURRENT: Version = { memoir: 'current', raftd: 'current' };
const OLD: Version = { memoir: '0.5', raftd: '0.5' };

it('upgrades a cluster of 0.5 node by node, with a rollback and with the raftd of 0.5', async () => {
  const cluster = await Cluster.found({ version: OLD });
  let count = 0;
  async function useAllNodes(times = 10): Promise<void> {
    const nodes = [...cluster.nodes.values()];
    await Promise.all(nodes.flatMap((node) => Array.from({ length: times }, () => node.call('increment', 'counter'))));
    count += times * nodes.length;
    for (const node of nodes) expect(await node.call('count', 'counter', 60_000)).toBe(count);
  }
  async function deploy(id: string, version: Version): Promise<void> {
    expect(await cluster.stop(id, 'SIGTERM')).toBe(0);
    await cluster.start(id, [1], version);
    await useAllNodes();
  }

  // The folders of 0.5 get a snapshot, and entries after it.
  await cluster.node('a').call('run', 'note', 'a secret');
  await useAllNodes(40);
  await until(async () => {
    for (const { snapshotIndex } of await cluster.all('raftStatus')) expect(snapshotIndex).toBeGreaterThan(0);
  });
  await useAllNodes();
  const leader = await cluster.leader();
  const [upgraded, lagging] = FOUNDERS.filter((id) => id !== leader) as [string, string];
  await deploy(upgraded, CURRENT);

  // Only the upgraded node has all entries, and it needs the vote of a node that knows no pre-vote.
  await cluster.stop(lagging, 'a crash');
  await useAllNodes();
  await cluster.stop(leader, 'a crash');
  await cluster.start(lagging, [1], OLD);
  await useAllNodes();
  await cluster.start(leader, [1], { memoir: 'current', raftd: '0.5' });
  await useAllNodes();

  const { index } = await cluster.node(leader).call('run', 'forget', 'a secret');
  await cluster.node(leader).call('deleteHistory', index);
  expect(filesWith('a secret', cluster.folder)).toEqual([]);

  // A node of 0.5 joins by a snapshot of the upgraded leader, whose rewritten folder then opens in 0.5.
  await cluster.start('d', [1], OLD);
  await cluster.untilActive(1);
  await useAllNodes();
  await deploy(upgraded, OLD);

  for (const id of [upgraded, lagging, 'd']) await deploy(id, CURRENT);
  // The raftd of 0.5 also serves a current leader.
  await until(async () => {
    await cluster.node(await cluster.leader()).call('transferLeadership');
    expect(await cluster.leader()).toBe(leader);
  });
  await useAllNodes();
  await deploy(leader, CURRENT);
  expect(await cluster.hashes()).toHaveLength(1);
  for (const report of cluster.reports) expect(report.reason).toBeOneOf(['HistoryIncomplete', 'NodeStale']);
});

it('upgrades a cluster of 0.6 node by node, and each version leads the others', async () => {
  const released: Version = { memoir: '0.6', raftd: '0.6' };
  const cluster = await Cluster.found({ version: released });
  let count = 0;
  for (const [id, version] of [
    ['a', CURRENT],
    ['b', { memoir: 'current', raftd: '0.6' }],
    ['a', released],
    ['c', CURRENT],
    ['a', CURRENT],
  ] as const) {
    await cluster.stop(id, 'SIGTERM');
    await cluster.start(id, [1], version);
    await until(() => cluster.node(id).call('transferLeadership', id));
    for (const writer of cluster.nodes.values()) {
      expect(await writer.call('increment', 'counter')).toBe(++count);
      for (const reader of cluster.nodes.values()) expect(await reader.call('count', 'counter', 60_000)).toBe(count);
    }
  }
  expect(await cluster.hashes()).toHaveLength(1);
});

it('gives a cluster of 0.5 an id when its last member is upgraded, and refuses 0.5 from then on', async () => {
  const cluster = await Cluster.found({ version: OLD });
  await cluster.start('d', [1]);
  await cluster.untilActive(1);
  let count = 0;
  const increment = async (id: string) => expect(await cluster.node(id).call('increment', 'counter')).toBe(++count);
  for (const [id, version] of [
    ['a', CURRENT],
    ['b', CURRENT],
    ['d', OLD],
    ['c', CURRENT],
    ['d', CURRENT],
  ] as const) {
    expect(await cluster.clusterIds()).toEqual([undefined]);
    await cluster.stop(id, 'SIGTERM');
    await cluster.start(id, [1], version);
    await increment(id);
  }
  while ((await cluster.clusterIds()).includes(undefined)) for (const id of FOUNDERS) await increment(id);
  const ids = await cluster.clusterIds();
  expect(ids).toHaveLength(1);

  await cluster.stop('d', 'SIGTERM');
  rmSync(join(cluster.folder, 'd'), { recursive: true });
  await cluster.start('d', [1], OLD);
  await until(async () => expect((await cluster.node('d').call('raftStatus')).joinProblem).toContain(ids[0]));
});

it('recovers a folder of 0.5, and refuses the old majority, upgraded or not', async () => {
  const cluster = await Cluster.found({ version: OLD });
  await cluster.node('c').call('increment', 'counter');
  await cluster.stop('c', 'SIGTERM');
  for (let i = 0; i < 20; i++) await cluster.node('a').call('increment', 'counter');
  await Promise.all(['a', 'b'].map((id) => cluster.stop(id, 'a crash')));
  const recoverWith = (folder: string) =>
    recoverRaft({ dir: join(cluster.folder, 'c/raft'), binary: join(inject('installed'), folder, 'raftd/bin/raftd') });
  await expect(recoverWith('0.5')).rejects.toThrow('raftd of memoir 0.6');
  const { clusterId } = await recoverWith('node_modules/memoir');

  for (const [i, version] of [OLD, CURRENT].entries()) {
    await Promise.all([cluster.start('a', [1], version), cluster.start('b', [1], version), cluster.start('c', [1])]);
    await cluster.node('a').call('increment', 'counter');
    const refusal = { clusterId, refusedPeer: expect.stringContaining('without an id') };
    await until(async () => expect(await cluster.node('c').call('raftStatus')).toMatchObject(refusal));
    expect(await cluster.node('c').call('increment', 'counter')).toBe(2 + i);
    await Promise.all(FOUNDERS.map((id) => cluster.stop(id, 'a crash')));
  }
});
