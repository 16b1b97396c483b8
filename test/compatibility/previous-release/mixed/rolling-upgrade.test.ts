import { expect, it } from 'vitest';

import { Cluster, ENTRIES_KEPT, until } from '../../../package/cluster/cluster.js';
import type { Ending, Version } from '../../../package/cluster/node-process.js';
import { Writers } from '../../../package/cluster/writers.js';

const OLD: Version = { memoir: 'previous' };
const NEW: Version = { memoir: 'current' };

async function restart(cluster: Cluster, id: string, version: Version, ending: Ending = 'SIGTERM'): Promise<void> {
  await cluster.stop(id, ending);
  await cluster.start(id, 1, version);
}

async function expectWhole(cluster: Cluster, writers: Writers): Promise<void> {
  await writers.stop();
  await writers.checkRows();
  expect(await cluster.hashes()).toHaveLength(1);
  expect(await cluster.clusterIds()).toHaveLength(1);
  for (const status of await cluster.all('status')) expect(status).toMatchObject({ state: 'running' });
}

it('upgrades one node at a time under writes, while each version leads and crashes', async () => {
  const cluster = await Cluster.found({ version: OLD });
  const writers = new Writers(cluster);
  await writers.during(() => cluster.elect('c'));
  await writers.during(() => restart(cluster, 'a', NEW));
  await writers.during(() => restart(cluster, 'b', NEW));
  // The session tables differ, so this is a deploy: the previous version leads as long as a voter runs it.
  await writers.during(() => cluster.elect('c'));
  await writers.during(() => restart(cluster, 'c', NEW, 'a crash'));
  await writers.during(() => cluster.elect('a'));
  await writers.during(() => restart(cluster, 'a', NEW, 'a crash'));
  await expectWhole(cluster, writers);
});

it('lets a cluster that the new version has led return to the previous one', async () => {
  const cluster = await Cluster.found({ version: OLD });
  const writers = new Writers(cluster);
  for (const version of [NEW, OLD]) {
    for (const id of ['a', 'b', 'c']) await writers.during(() => restart(cluster, id, version));
    await writers.during(() => cluster.elect('a'));
  }
  await expectWhole(cluster, writers);
});

it.each([
  { leading: OLD, joining: NEW },
  { leading: NEW, joining: OLD },
])('copies the history from the $leading.memoir version to the $joining.memoir one', async ({ leading, joining }) => {
  const cluster = await Cluster.found({ version: leading });
  const leader = cluster.node(await cluster.leader());
  await leader.call('run', 'note', 'erased');
  const { offset } = await leader.call('add', 'early', 60_000);
  // The new node needs a snapshot, because Raft's log no longer has the first entries.
  for (let i = 0; i < 2 * ENTRIES_KEPT; i++) await leader.call('increment', 'counter');
  await until(async () => expect((await leader.call('raftStatus')).firstIndex).toBeGreaterThan(offset + 100));
  await cluster.start('d', 1, joining);
  await cluster.untilActive(1);
  const joined = cluster.node('d');
  await leader.call('erase', 'erased');

  expect(await cluster.hashes()).toHaveLength(1);
  expect(await joined.call('rows')).toMatchObject({ notes: [{ id: 'counter', runs: 2 * ENTRIES_KEPT }] });
  await until(async () => expect(await joined.call('jobsAt', offset)).toMatchObject([{ id: 'early' }]));
});
