import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject, it } from 'vitest';

import { Cluster, FOUNDERS, until } from '../../cluster/cluster.js';
import type { Version } from '../../cluster/node-process.js';
import type { Order } from '../../cluster/program.js';
import { Writers } from '../../cluster/writers.js';

const OLD: Version = { memoir: 'previous' };
const NEW: Version = { memoir: 'current' };

/** Restarts a node, and checks that it runs the raftd of its own version. */
async function deploy(cluster: Cluster, id: string, version: Version, releases: Order['releases']): Promise<void> {
  expect(await cluster.stop(id, 'SIGTERM')).toBe(0);
  await cluster.start(id, releases, version);
  const { pid } = await cluster.node(id).call('raftStatus');
  const raftd = join(inject('installed'), version === OLD ? 'previous' : '.', 'node_modules/memoir/raftd');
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

it('upgrades nodes under writes, with each version leading and a rollback, and activates a release', async () => {
  const edition = inject('sharedEdition');
  const cluster = await Cluster.found({ version: OLD, editions: { 1: edition, 2: 2027.1 } });
  const first = await cluster.node('a').call('add', 'first', 60_000);
  const writers = new Writers(cluster);
  const step = (action: () => Promise<void>) => writers.during(action).then(() => expectNoAlarm(cluster));
  const restart = (id: string, version: Version) => step(() => deploy(cluster, id, version, [1]));
  const lead = (id: string) => step(() => cluster.elect(id).then(() => writeUntilSnapshots(cluster)));

  // Each version leads both as the minority and as the majority.
  for (const id of ['a', 'b']) {
    await restart(id, NEW);
    await lead('c');
    await lead('a');
  }
  await untilAgreeing(cluster, ['a', 'b']);

  // The previous version opens the folders of a leader of the new version.
  await restart('a', OLD);
  await lead('a');
  for (const id of ['a', 'c']) await restart(id, NEW);

  for (const id of ['a', 'b']) await step(() => deploy(cluster, id, NEW, [2, 1]));
  await step(() => deploy(cluster, 'c', NEW, [2, 1]).then(() => cluster.untilActive(2)));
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

  await cluster.stop('c', 'SIGTERM');
  const rollback = cluster.start('c', [2, 1], OLD);
  if (edition === 2027) return await expect(rollback).rejects.toThrow('got 2027.1');
  await rollback;
  await untilAgreeing(cluster, FOUNDERS);
  expect(await cluster.hashes()).toHaveLength(1);
  await expectNoAlarm(cluster);
});
