import { expect, it } from 'vitest';

import { Cluster, FOUNDERS, until } from '../../cluster/cluster.js';
import type { Version } from '../../cluster/node-process.js';
import { chosenRelease, RELEASES } from '../differences.js';

const IS_0_10 = chosenRelease() === RELEASES.get('0.10');
const OLD: Version = { memoir: 'previous' };

async function restart(cluster: Cluster, id: string, version?: Version): Promise<void> {
  await cluster.stop(id, 'SIGTERM');
  await cluster.start(id, [1], version);
  await cluster.untilActive(1);
}

/** Parks a timer on all nodes. c words its error differently, unless the id is `broken alike`. */
async function park(cluster: Cluster, id: string): Promise<void> {
  const before = (await cluster.node('a').call('parkedErrors')).length;
  await cluster.node('a').call('add', id, 60_000);
  for (const node of cluster.nodes.values())
    await until(async () => expect(await node.call('parkedErrors')).toHaveLength(before + 1));
}

/** Waits for longer than a verdict takes, and then until the leader lists these agreements. */
async function expectListed(cluster: Cluster, ...agreements: readonly string[]): Promise<void> {
  for (let checks = 0; checks < 3; checks++) {
    const { lastIndex } = await cluster.node('a').call('raftStatus');
    await cluster.node('a').call('run', 'forget', 'nothing');
    await until(async () =>
      expect((await cluster.node('a').call('raftStatus')).lastIndex).toBeGreaterThan(lastIndex + 1),
    );
  }
  await until(async () => {
    const { members } = await cluster.node(await cluster.leader()).call('status');
    expect(FOUNDERS.map((id) => members.find((one) => one.id === id)?.agreement)).toEqual(agreements);
  });
}

const alarms = (cluster: Cluster) => cluster.reports.filter(({ reason }) => reason === 'NodeDiverged');

it.runIf(IS_0_10)('compares the errors of parked timers only while a member runs 0.10', async () => {
  const cluster = await Cluster.found({ version: OLD, parksTimers: true });

  // With equal texts, both versions agree under either leader.
  await restart(cluster, 'a');
  await park(cluster, 'broken alike');
  for (const leader of ['b', 'a']) {
    await cluster.elect(leader);
    await expectListed(cluster, 'agrees', 'agrees', 'agrees');
  }
  expect(alarms(cluster)).toEqual([]);

  // While b has the previous release, another text is a difference. A repair reaches b too.
  await restart(cluster, 'c');
  await park(cluster, 'broken early');
  await expectListed(cluster, 'agrees', 'agrees', 'diverged');
  await cluster.elect('b');
  await expect(cluster.node('a').call('repair')).rejects.toMatchObject({ reason: 'MemberOutdated' });
  await cluster.elect('a');
  await cluster.node('a').call('repair');
  await expectListed(cluster, 'agrees', 'agrees', 'agrees');
  expect(await cluster.hashes()).toHaveLength(1);

  await restart(cluster, 'b');
  await expectListed(cluster, 'agrees', 'agrees', 'agrees');
  cluster.reports.length = 0;
  await park(cluster, 'broken late');
  await cluster.elect('c');
  await expectListed(cluster, 'agrees', 'agrees', 'agrees');
  expect([(await cluster.hashes()).length, alarms(cluster)]).toEqual([2, []]);

  // A rollback opens the repaired folder, and brings the texts back into the comparison.
  await restart(cluster, 'a', OLD);
  await expectListed(cluster, 'agrees', 'agrees', 'diverged');
});
