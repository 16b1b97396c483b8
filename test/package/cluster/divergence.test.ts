import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { Cluster, FOUNDERS, until } from './cluster.js';
import { Writers } from './writers.js';

const REFUSED = { code: 'LogRefused', message: expect.stringMatching(/diverged|differs/) };

/** Waits until all nodes list these members as diverged, and the others as agreeing. */
function untilDiverged(cluster: Cluster, ...ids: readonly string[]): Promise<void> {
  return until(async () => {
    for (const { members } of await cluster.all('status')) {
      expect(members).toHaveLength(cluster.nodes.size);
      for (const { id, agreement } of members) expect(agreement, id).toBe(ids.includes(id) ? 'diverged' : 'agrees');
    }
  });
}

async function replace(cluster: Cluster, id: string): Promise<void> {
  await cluster.stop(id, 'SIGTERM');
  rmSync(join(cluster.folder, id), { recursive: true });
  await cluster.start(id, [1]);
  await cluster.untilActive(1);
  await untilDiverged(cluster);
}

it('keeps every write under load, while first a follower diverges, and then the leader', async () => {
  const cluster = await Cluster.found();
  await untilDiverged(cluster);
  const writers = new Writers(cluster);
  for (const [odd, leader] of [
    ['c', 'a'],
    ['b', 'b'],
  ] as const)
    await writers.during(async () => {
      await cluster.elect(leader);
      await cluster.node(odd).call('miscount');
      await cluster.node('a').call('increment', `while ${odd} is wrong`);
      await untilDiverged(cluster, odd);
      await expect(cluster.node(odd).call('increment', 'refused')).rejects.toMatchObject(REFUSED);
      expect((await fetch(`${cluster.url(odd)}/tables/notes/history?key=a`)).status).toBe(503);
      await until(async () => expect(await cluster.leader()).not.toBe(odd));
      await replace(cluster, odd);
    });
  await writers.stop();
  for (const { jobs, notes } of await cluster.all('rows')) {
    const rows = [...jobs, ...notes];
    expect(rows.map(({ id }) => id)).toEqual(expect.arrayContaining(writers.idsWith('acknowledged')));
    expect(rows.filter(({ id, runs }) => runs !== 1 || id === 'refused')).toEqual([]);
  }
  expect(await cluster.hashes()).toHaveLength(1);
  expect(cluster.reports.filter(({ id, message }) => id === 'a' && message.includes('this node has div'))).toEqual([]);
});

it('gives the snapshot of a diverged leader neither to a lagging member nor to a new one', async () => {
  const cluster = await Cluster.found({ onDivergence: 'continue' });
  await untilDiverged(cluster);
  await cluster.elect('a');
  const [a, b] = [cluster.node('a'), cluster.node('b')];
  await a.call('blockHandover', true);
  await a.call('miscount');
  const { index } = await b.call('run', 'note', 'counter');
  await untilDiverged(cluster, 'a');
  await expect(a.call('erase', 'counter')).rejects.toMatchObject({ code: 'LogRefused' });
  await cluster.stop('c', 'SIGTERM');
  await a.call('increment', 'counter');
  await a.call('increment', 'counter');
  await a.call('compact');
  await Promise.all(['c', 'd'].map((id) => cluster.start(id, [1])));
  const receivers = [cluster.node('c'), cluster.node('d')];
  await until(async () => {
    for (const node of receivers) expect((await node.call('raftStatus')).snapshotIndex).toBeGreaterThan(index);
  });

  await a.call('blockHandover', false);
  await untilDiverged(cluster, 'a');
  for (const node of receivers) {
    expect(await node.call('count', 'counter', 60_000)).toBe(3);
    expect(await node.call('jobsAt', index)).toEqual([]);
  }
});

it('ignores the wording of errors, and repairs a dispute from a follower under writes and timers', async () => {
  const cluster = await Cluster.found({ onDivergence: 'stop', parksTimers: true });
  await cluster.elect('a');
  await cluster.node('a').call('add', 'broken', 60_000);
  await until(async () =>
    expect(await cluster.node('c').call('parkedErrors')).toEqual([expect.stringContaining('new')]),
  );
  const writers = new Writers(cluster);
  await writers.during(() => untilDiverged(cluster));
  expect(cluster.reports.filter(({ reason }) => reason === 'NodeDiverged')).toEqual([]);

  const miscount = (step: number) =>
    Promise.all(FOUNDERS.map((id, i) => cluster.node(id).call('miscount', 1 + step * i)));
  await writers.stop();
  await miscount(1);
  await cluster.node('a').call('increment', 'counter');
  await cluster.all('rows');
  await miscount(0);
  const alarm = `is note. Versions of Node: a ${process.versions.node}, b ${process.versions.node}`;
  await until(() =>
    expect(cluster.reports.map(({ message }) => message)).toContainEqual(expect.stringContaining(alarm)),
  );
  const ids: string[] = [];
  const repaired = { isDone: false };
  const repair = cluster
    .node('b')
    .call('repair')
    .finally(() => (repaired.isDone = true));
  while (!repaired.isDone) {
    ids.push(`during ${ids.length}`);
    await cluster.node('c').call('add', ids.at(-1)!, 60_000);
  }
  await repair;

  await untilDiverged(cluster);
  for (const { jobs, notes } of await cluster.all('rows')) {
    expect(notes).toContainEqual({ id: 'counter', runs: 2 });
    expect(jobs).toEqual(expect.arrayContaining(ids.map((id) => ({ id, runs: 1 }))));
  }
  await until(() => expect(readFileSync(cluster.inbox, 'utf8').split('\n')).toEqual(expect.arrayContaining(ids)));
  expect(await cluster.hashes()).toHaveLength(1);
});
