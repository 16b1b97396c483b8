import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { expect, it } from 'vitest';

import { filesWith } from '../../support/folders/folder-contents.js';
import { Cluster, FOUNDERS, timed, until } from './cluster.js';
import { History } from './history.js';
import type { NodeProcess } from './node-process.js';

/** For how long random faults follow the fixed ones. `npm run test:long -- raft` sets it. */
const SECONDS = Number(process.env['MEMOIR_SECONDS'] ?? 0);

const othersThan = (id: string) => FOUNDERS.filter((other) => other !== id);

const FAULTS = {
  'a partition': ({ network }, id) => {
    network.cut([id], othersThan(id));
    network.cut(othersThan(id), [id]);
  },
  'no way out': ({ network }, id) => network.cut([id], othersThan(id)),
  'no way in': ({ network }, id) => network.cut(othersThan(id), [id]),
  'a pause': (cluster, id) => cluster.node(id).signalWithRaftd('SIGSTOP'),
  'a crash': (cluster, id) => cluster.stop(id, 'a crash'),
} satisfies Record<string, (cluster: Cluster, id: string) => unknown>;

type Fault = keyof typeof FAULTS;
const NAMES = Object.keys(FAULTS) as Fault[];

async function recover(cluster: Cluster, id: string): Promise<void> {
  cluster.network.heal();
  if (cluster.nodes.has(id)) cluster.node(id).signalWithRaftd('SIGCONT');
  else await cluster.start(id, 1);
}

/** Repeats a call that an election has interrupted, as an operator would. Any pause of the machine can cause one. */
async function despiteElections(cluster: Cluster, call: () => Promise<unknown>, again = call): Promise<void> {
  const latestTerm = async () => Math.max(...(await cluster.all('raftStatus')).map(({ term }) => term));
  for (let attempt = call; ; attempt = again) {
    const term = await latestTerm();
    try {
      await attempt();
      return;
    } catch (error) {
      expect(error).toMatchObject({ code: expect.toBeOneOf(['LogRefused', 'OutcomeUnknown']) });
      await until(async () => expect(await latestTerm(), String(error)).toBeGreaterThan(term));
    }
  }
}

const pick = <A>(items: readonly A[]) => items[Math.floor(Math.random() * items.length)]!;

it('is linearizable under partitions, pauses and crashes', { timeout: 600_000 + 1000 * SECONDS }, async () => {
  const cluster = await Cluster.found({ hasProxies: true });
  const history = new History(cluster);
  async function suffer(fault: Fault, id: string, during = () => history.untilAnswered(othersThan(id))) {
    history.key = `${history.operations.length}: ${fault} of ${id}`;
    await history.untilAnswered(FOUNDERS);
    await FAULTS[fault](cluster, id);
    await during();
    if (fault === 'a partition') await history.call('node.store', id);
    // A paused leader finds this read when it continues, and does not know yet that it is deposed.
    const read = fault === 'a pause' ? history.call('node.read', id) : undefined;
    await recover(cluster, id);
    await read;
    await history.untilAnswered(FOUNDERS);
  }

  for (const fault of NAMES) await suffer(fault, await cluster.leader());
  for (const end = Date.now() + 1000 * SECONDS; Date.now() < end;)
    await suffer(pick(NAMES), pick([...FOUNDERS, await cluster.leader()]), () => sleep(Math.random() * 5000));
  await history.stop();

  console.log(`${history.operations.length} operations`);
  expect(history.violationWith('node.read', 'node.watch')).toBeUndefined();
  expect(history.watchesThatWentBack).toEqual([]);
  expect(history.watches.length).toBeGreaterThan(NAMES.length);
  expect(history.violationWith('node.store')).toBeDefined();
  expect(await cluster.hashes()).toHaveLength(1);
  for (const { reason } of cluster.reports) expect(reason).toBe('NodeStale');
});

it(
  'is linearizable during transfers, restores and changes of members',
  { timeout: 600_000 + 1000 * SECONDS },
  async () => {
    const cluster = await Cluster.found({ hasProxies: true });
    const backup = join(cluster.folder, 'backup');
    await cluster.node('a').call('increment', 'before the backup');
    await until(async () => {
      await cluster.node('a').call('backUp', backup);
      expect(filesWith('before the backup', backup)).not.toEqual([]);
    });
    const history = new History(cluster);
    const onLeader = (call: (leader: NodeProcess) => Promise<unknown>) =>
      despiteElections(cluster, async () => call(cluster.node(await cluster.leader())));
    const changes: Record<string, () => Promise<unknown>> = {
      'a transfer': () => onLeader((leader) => leader.call('transferLeadership')),
      'a restore': () => onLeader((leader) => history.recordRestore(() => leader.call('restore', backup))),
      async 'a replaced leader'() {
        const leader = await cluster.leader();
        const removeThrough = (id: string) => () => cluster.node(id).call('remove', leader);
        // It keeps getting reads while it is no member, and while it has no vote.
        await despiteElections(cluster, removeThrough(leader), removeThrough(othersThan(leader)[0]!));
        await history.untilAnswered(othersThan(leader));
        await history.call('node.read', leader);
        await cluster.stop(leader, 'a crash');
        rmSync(join(cluster.folder, leader), { recursive: true });
        await cluster.start(leader, 1);
        await cluster.untilActive(1);
      },
    };
    async function undergo(change: string) {
      history.key = `${history.operations.length}: ${change}`;
      await history.untilAnswered(FOUNDERS);
      await changes[change]!();
      await history.untilAnswered(FOUNDERS);
    }

    for (const change of [...Object.keys(changes), 'a transfer', 'a restore']) await undergo(change);
    for (const end = Date.now() + 1000 * SECONDS; Date.now() < end;) await undergo(pick(Object.keys(changes)));
    await history.stop();
    console.log(`${history.operations.length} operations`);
    expect(history.violationWith('node.read', 'node.watch')).toBeUndefined();
    expect(history.watchesThatWentBack).toEqual([]);
    expect(await cluster.hashes()).toHaveLength(1);
  },
);

it('holds no election for a follower that returns', async () => {
  const leader = 'a';
  const follower = 'c';
  // Only the follower times out soon, so that a pause of the machine causes no election.
  const cluster = await Cluster.found({ hasProxies: true, electionMs: { a: 30_000, b: 30_000 } });
  await cluster.elect(leader);
  for (const fault of ['a partition', 'a crash'] as const) {
    expect(await cluster.leader()).toBe(leader);
    const { term } = await cluster.node(leader).call('raftStatus');
    await FAULTS[fault](cluster, follower);
    await cluster.node(leader).call('increment', fault);
    // Several election timeouts. By then, Raft's own backoff is at 5 s.
    await sleep(6500);
    await recover(cluster, follower);
    await timed(`from the end of ${fault} to a read on the follower`, async () => {
      expect(await cluster.node(follower).call('count', fault, 60_000)).toBe(1);
    });
    expect(await cluster.leader()).toBe(leader);
    expect(await cluster.all('raftStatus')).toMatchObject(FOUNDERS.map(() => ({ term })));
  }
});
