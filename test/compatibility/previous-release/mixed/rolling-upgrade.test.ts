import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject, it } from 'vitest';

import { Cluster, FOUNDERS, until } from '../../../package/cluster/cluster.js';
import type { Version } from '../../../package/cluster/node-process.js';
import type { Order } from '../../../package/cluster/program.js';
import { Writers } from '../../../package/cluster/writers.js';

const OLD: Version = { memoir: 'previous' };
const NEW: Version = { memoir: 'current' };

/** Restarts a node, and checks that it runs the raftd of its own version. */
async function deploy(cluster: Cluster, id: string, version: Version, releases: Order['releases']): Promise<void> {
  expect(await cluster.stop(id, 'SIGTERM')).toBe(0);
  await cluster.start(id, releases, version);
  const { pid } = await cluster.node(id).call('raftStatus');
  const raftd = join(
    inject('installed'),
    version.memoir === 'previous' ? 'previous' : '.',
    'node_modules/memoir/raftd',
  );
  expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).toContain(raftd);
}

async function expectNoAlarm(cluster: Cluster): Promise<void> {
  expect(cluster.reports).toEqual([]);
  for (const { divergedAt, members } of await cluster.all('status')) {
    expect(divergedAt).toBeUndefined();
    for (const { agreement } of members) expect(agreement).not.toBeOneOf(['diverged', 'disputed']);
  }
}

function untilAgreeing(cluster: Cluster, ids: readonly string[]): Promise<void> {
  return until(async () => {
    const { members } = await cluster.node(await cluster.leader()).call('status');
    for (const id of ids) expect(members).toContainEqual(expect.objectContaining({ id, agreement: 'agrees' }));
  });
}

/** Writes until all nodes have a newer snapshot. */
async function writeUntilSnapshots(cluster: Cluster): Promise<void> {
  const { appliedIndex } = await cluster.node('a').call('status');
  await until(async () => {
    await Promise.all(FOUNDERS.map((id) => cluster.node(id).call('run', 'forget', 'nothing')));
    for (const { snapshotIndex } of await cluster.all('raftStatus'))
      expect(snapshotIndex).toBeGreaterThan(appliedIndex);
  });
}

it('upgrades a cluster of 0.13 node by node to a new release, under writes', async () => {
  const cluster = await Cluster.found({ version: OLD });
  const first = await cluster.node('a').call('add', 'first', 60_000);
  const writers = new Writers(cluster);
  async function step(action: () => Promise<void>): Promise<void> {
    await writers.during(action);
    await expectNoAlarm(cluster);
  }
  const upgrade = (id: string) => deploy(cluster, id, NEW, [2, 1]);
  const lead = (id: string) => step(() => cluster.elect(id).then(() => writeUntilSnapshots(cluster)));

  // Each version leads both as the minority and as the majority.
  for (const id of ['a', 'b']) {
    await step(() => upgrade(id));
    await lead('c');
    await lead('a');
  }
  await untilAgreeing(cluster, FOUNDERS);

  // A node can return to 0.13, which opens the folders of a leader of the new version.
  await step(() => deploy(cluster, 'a', OLD, [1]));
  await lead('a');
  await step(() => upgrade('a'));

  await writers.during(() => upgrade('c').then(() => cluster.untilActive(2)));
  await cluster.node('c').call('add', 'last', 60_000);
  await writers.stop();

  const jobs = await writers.checkRows();
  // Each release gives its jobs another weight.
  expect(new Set(jobs.map(({ weight }) => weight))).toEqual(new Set([1, 2]));
  const arrived = () => new Set(readFileSync(cluster.inbox, 'utf8').trimEnd().split('\n'));
  await until(() => expect(arrived()).toEqual(new Set(jobs.map(({ id }) => id))));
  for (const node of cluster.nodes.values())
    expect(await node.call('jobsAt', first.index)).toEqual([{ id: 'first', runs: 1, weight: 1 }]);
  expect(await cluster.hashes()).toHaveLength(1);
  await untilAgreeing(cluster, FOUNDERS);
  await expectNoAlarm(cluster);
});

it('upgrades a cluster of 0.13 without a new release, and rolls it back, under writes', async () => {
  const cluster = await Cluster.found({ version: OLD });
  const writers = new Writers(cluster);
  for (const version of [NEW, OLD]) {
    for (const id of FOUNDERS) await writers.during(() => deploy(cluster, id, version, [1]));
    await writers.during(() => writeUntilSnapshots(cluster));
    await untilAgreeing(cluster, FOUNDERS);
  }
  await writers.stop();

  await writers.checkRows();
  expect(await cluster.hashes()).toHaveLength(1);
  await expectNoAlarm(cluster);
});
