import { expect, it } from 'vitest';

import { Cluster, FOUNDERS, until } from './cluster.js';
import { filesWith } from './files.js';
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
