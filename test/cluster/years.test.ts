import { readFileSync } from 'node:fs';

import { expect, it } from 'vitest';

import { Cluster, until } from './cluster.js';
import type { Calls, Order } from './program.js';
import { Writers } from './writers.js';

const REFUSED = ['LogRefused', 'StoreClosed', 'Unwanted'];
const UNKNOWN = ['OutcomeUnknown', 'Ended'];

/** Prints how long a step takes, which nothing asserts. */
async function timed(what: string, step: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  await step();
  console.log(`${what}: ${Math.round(performance.now() - start)} ms`);
}

/** Stops a node while the writers write, and starts it again once another one has taken a command. */
function restart(cluster: Cluster, id: string, how: 'SIGTERM' | 'SIGKILL' | 'crash', releases: Order['releases']) {
  return async () => {
    const role = (await cluster.leader()) === id ? 'the leader' : 'a follower';
    await timed(`from ${how} of ${role} to the next command`, async () => {
      const code = await (how === 'crash' ? cluster.stop(id, 'SIGKILL', 'node and raftd') : cluster.stop(id, how));
      expect(code).toBe(how === 'SIGTERM' ? 0 : null);
      await [...cluster.nodes.values()][0]!.call('run', 'forget', 'nothing');
    });
    await cluster.start(id, releases);
    await cluster.node(id).call('rows');
  };
}

async function rollOut(cluster: Cluster, writers: Writers, release: number): Promise<void> {
  const leader = await cluster.leader();
  const ids = [leader, ...[...cluster.nodes.keys()].filter((id) => id !== leader)];
  for (const id of ids) {
    for (const status of await cluster.all('status')) expect(status.release).toBe(release - 1);
    await writers.during(async () => {
      await restart(cluster, id, 'SIGTERM', [release, release - 1])();
      if (id === ids.at(-1)) await timed(`until release ${release} is active`, () => cluster.untilActive(release));
    });
  }
}

async function replace(cluster: Cluster, id: string): Promise<void> {
  await cluster.stop(id, 'SIGKILL', 'node and raftd');
  await until(() => cluster.node('a').call('remove', id));
  await cluster.start('d', [2]);
  await cluster.untilActive(2);
}

it('loses nothing while leaders die, a node is replaced, and two releases are rolled out', async () => {
  const cluster = await Cluster.found();
  const first = await cluster.node('b').call('add', 'first', 60_000);
  const writers = new Writers(cluster);
  const killLeader = async (how: 'SIGKILL' | 'crash', releases: Order['releases']) =>
    writers.during(restart(cluster, await cluster.leader(), how, releases));

  await killLeader('crash', [1]);
  await killLeader('SIGKILL', [1]);
  await rollOut(cluster, writers, 2);
  await writers.during(() => replace(cluster, 'c'));
  await killLeader('crash', [2]);
  await rollOut(cluster, writers, 3);
  await killLeader('crash', [3]);
  await writers.stop();

  const [{ jobs, notes }, ...others] = (await cluster.all('rows')) as [Awaited<ReturnType<Calls['rows']>>];
  const rows = [...jobs, ...notes];
  const stored = new Set(rows.map(({ id }) => id));
  expect(others).toEqual([
    { jobs, notes },
    { jobs, notes },
  ]);
  expect(writers.idsWith('acknowledged').filter((id) => !stored.has(id))).toEqual([]);
  expect(writers.idsWith(...REFUSED).filter((id) => stored.has(id))).toEqual([]);
  expect(rows.filter(({ runs }) => runs !== 1)).toEqual([]);
  expect(['acknowledged', ...REFUSED, ...UNKNOWN]).toEqual(
    expect.arrayContaining([...new Set(writers.outcomes.values())]),
  );
  // The client repeats a command until it has an answer.
  for (const [id, outcome] of writers.outcomes) if (id.startsWith('client')) expect(outcome).toBe('acknowledged');
  // Each release gives its jobs another weight.
  expect(new Set(jobs.map(({ weight }) => weight))).toEqual(new Set([1, 2, 3]));

  const arrived = () => new Set(readFileSync(cluster.inbox, 'utf8').trimEnd().split('\n'));
  await until(() => expect(arrived()).toEqual(new Set(jobs.map(({ id }) => id))));
  expect(await cluster.hashes()).toHaveLength(1);

  for (const { snapshotIndex } of await cluster.all('raftStatus')) expect(snapshotIndex).toBeGreaterThan(first.index);
  for (const id of ['a', 'b'])
    expect(await cluster.node(id).call('jobsAt', first.index)).toEqual([{ id: 'first', runs: 1, weight: 1 }]);
  await expect(cluster.node('d').call('jobsAt', first.index)).rejects.toMatchObject({ code: 'OffsetCompacted' });
  expect(cluster.reports).toMatchObject([{ id: 'd', reason: 'HistoryIncomplete' }]);
  console.log(
    'COUNTS',
    jobs.length,
    notes.length,
    [...new Set(writers.outcomes.values())].map((o) => o + writers.idsWith(o).length),
    await cluster.all('raftStatus').then((s) => s[0]),
  );
});
