import { readFileSync } from 'node:fs';

import { expect, it } from 'vitest';

import { Cluster, timed, until } from './cluster.js';
import type { Ending } from './node-process.js';
import { Writers } from './writers.js';

/** Stops a node, and starts it again once another one has taken a command. */
async function restart(cluster: Cluster, id: string, ending: Ending, release: number): Promise<void> {
  const role = (await cluster.leader()) === id ? 'the leader' : 'a follower';
  await timed(`from ${ending} of ${role} to the next command`, async () => {
    expect(await cluster.stop(id, ending)).toBe(ending === 'SIGTERM' ? 0 : null);
    await [...cluster.nodes.values()][0]!.call('run', 'forget', 'nothing');
  });
  await cluster.start(id, release);
}

async function rollOut(cluster: Cluster, writers: Writers, release: number): Promise<void> {
  const leader = await cluster.leader();
  const [follower, last] = [...cluster.nodes.keys()].filter((id) => id !== leader) as [string, string];
  const logged = cluster.outputs;
  const deploy = (id: string) => restart(cluster, id, 'SIGTERM', release);
  for (const id of [leader, follower]) await writers.during(() => deploy(id));
  await until(async () => {
    for (const status of await cluster.all('status'))
      expect(status).toMatchObject({ leader: last, activation: { release, state: 'waiting', awaited: [last] } });
  });
  await writers.during(async () => {
    await deploy(last);
    await timed(`from the last start to release ${release}`, () => cluster.untilActive(release));
  });
  const lines = cluster.outputs.flatMap((output, i) => output.slice(logged[i]?.length).split('\n'));
  expect(lines.filter((line) => line.includes('[ERROR]'))).toEqual([]);
}

/** Replaces `c` by `d`, which has never run the first release. */
async function replace(cluster: Cluster): Promise<void> {
  await cluster.stop('c', 'a crash');
  await until(async () => {
    const { members } = await cluster.node('a').call('raftStatus');
    if (members.some(({ id }) => id === 'c')) await cluster.node('a').call('remove', 'c');
  });
  await cluster.start('d', 2);
  await cluster.untilActive(2);
}

it('loses nothing while leaders die, a node is replaced, and two releases are rolled out', async () => {
  const cluster = await Cluster.found();
  const first = await cluster.node('b').call('add', 'first', 60_000);
  const writers = new Writers(cluster);
  const killLeader = (ending: Ending, release: number) =>
    writers.during(async () => restart(cluster, await cluster.leader(), ending, release));

  await killLeader('a crash', 1);
  await killLeader('SIGKILL', 1);
  await rollOut(cluster, writers, 2);
  await writers.during(() => replace(cluster));
  await killLeader('a crash', 2);
  await rollOut(cluster, writers, 3);
  await killLeader('a crash', 3);
  await writers.stop();

  const jobs = await writers.checkRows();
  // Each release gives its jobs another weight.
  expect(new Set(jobs.map(({ weight }) => weight))).toEqual(new Set([1, 2, 3]));

  const arrived = () => new Set(readFileSync(cluster.inbox, 'utf8').trimEnd().split('\n'));
  await until(() => expect(arrived()).toEqual(new Set(jobs.map(({ id }) => id))));
  expect(await cluster.hashes()).toHaveLength(1);

  for (const id of ['a', 'b', 'd'])
    expect(await cluster.node(id).call('jobsAt', first.offset)).toEqual([{ id: 'first', runs: 1, weight: 1 }]);
  expect(cluster.reports).toEqual([]);
});
