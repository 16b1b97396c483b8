import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { linearizable } from '../../../../src/entries/testing.js';
import { ConcurrentClients, trafficLight } from '../../../support/state-machines/raft-clients.js';
import { buildRaftd, Cluster, NAMES, type Name, type Response } from '../../../../examples/raft-task-server/cluster.js';

// Tests the example with three nodes of hashicorp/raft. Each node is a Go process for Raft and a Node process for the
// state machine.

/** Linux gives ports from 32768 on to outgoing connections. */
const PORT = 18_200;
/** The longest time without a leader that accepts commands. */
const RECOVERY_MS = 60_000;
/** Writers ask the next node after this time: one that is suspended accepts connections, but does not answer. */
const ANSWER_MS = 2000;

const dir = mkdtempSync(join(tmpdir(), 'raft-'));
let cluster: Cluster;

beforeAll(async () => {
  cluster = new Cluster(dir, buildRaftd(dir), PORT, { threshold: 200, trailing: 50 });
  cluster.start(...NAMES);
  const leader = await cluster.leader();
  const moves = { open: ['done'], done: [] };
  expect(await cluster.ask(leader, '/commands/define', { name: 'job', initial: 'open', moves })).toMatchObject({
    status: 200,
  });
}, 120_000);

afterAll(async () => {
  await cluster.stop();
  rmSync(dir, { recursive: true, force: true });
});

/** Proposes jobs with unique titles to all nodes until it is stopped, and records the answers. */
class Writers {
  readonly acknowledged = new Map<string, { readonly id: string; readonly index: number }>();
  readonly unknown = new Set<string>();
  #isStopped = false;
  readonly #done: Promise<unknown>;

  constructor(count: number) {
    this.#done = Promise.all(Array.from({ length: count }, (_, writer) => this.#write(writer)));
  }

  /** Resolves when `count` more jobs are acknowledged. */
  async acknowledge(count: number): Promise<void> {
    const target = this.acknowledged.size + count;
    for (const start = performance.now(); this.acknowledged.size < target; await sleep(20)) {
      if (performance.now() - start > RECOVERY_MS)
        throw new Error(`${target - this.acknowledged.size} jobs are not acknowledged after ${RECOVERY_MS} ms`);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #write(writer: number): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      const title = `job ${writer}-${n}`;
      const response = await cluster
        .ask(NAMES[(writer + n) % 3]!, '/commands/start', { definition: 'job', title }, ANSWER_MS)
        .catch(() => undefined);
      const { index, value } = (response?.body ?? {}) as { readonly index?: number; readonly value?: string };
      if (response?.status === 200) this.acknowledged.set(title, { id: value!, index: index! });
      else this.unknown.add(title);
      if (response?.status !== 200) await sleep(50);
    }
  }
}

/** The ids of a node's jobs, by title. */
async function jobsOf(name: Name, index: number): Promise<ReadonlyMap<string, readonly string[]>> {
  const { body } = await cluster.ask(name, `/all/job?index=${index}`);
  const found = new Map<string, string[]>();
  for (const { id, title } of body['instances'] as readonly { readonly id: string; readonly title: string }[])
    found.set(title, [...(found.get(title) ?? []), id]);
  return found;
}

const status = async (name: Name, index?: number): Promise<Response['body']> =>
  (await cluster.ask(name, `/status${index === undefined ? '' : `?index=${index}`}`)).body;
const followerOf = (leader: Name): Name => NAMES.find((name) => name !== leader)!;

describe('a cluster of three nodes', () => {
  it('loses no acknowledged command, applies none twice, and stays consistent when processes are killed', async () => {
    const clients = new ConcurrentClients(cluster);
    await clients.start(4);
    const writers = new Writers(8);
    await writers.acknowledge(200);

    // The state machine of the leader is killed.
    const first = await cluster.leader();
    await cluster.kill(first);
    await writers.acknowledge(100);
    cluster.start(first);
    await writers.acknowledge(50);

    // The Raft process of the leader is killed.
    const second = await cluster.leader();
    process.kill((await status(second))['raftPid'] as number, 'SIGKILL');
    await writers.acknowledge(100);

    // A follower loses its disk, and receives a snapshot.
    const third = await cluster.leader();
    const wiped = followerOf(third);
    await cluster.kill(wiped);
    await sleep(300);
    cluster.wipe(wiped);
    await writers.acknowledge(100);
    cluster.start(wiped);
    await writers.acknowledge(100);

    // Both processes of the leader are suspended while the other nodes elect a new one.
    const fourth = await cluster.leader();
    const stopped = [cluster.pidOf(fourth), (await status(fourth))['raftPid'] as number];
    for (const pid of stopped) process.kill(pid, 'SIGSTOP');
    await writers.acknowledge(20);
    for (const pid of stopped) process.kill(pid, 'SIGCONT');
    await writers.acknowledge(50);
    // Only the state machine is suspended: the node stays the leader, but accepts no command.
    const fifth = await cluster.leader();
    process.kill(cluster.pidOf(fifth), 'SIGSTOP');
    await sleep(1000);
    process.kill(cluster.pidOf(fifth), 'SIGCONT');
    await writers.acknowledge(50);

    // All processes are killed.
    await cluster.kill(...NAMES);
    await sleep(300);
    cluster.start(...NAMES);
    await writers.acknowledge(50);
    await clients.answered(100);
    await writers.stop();
    await clients.stop();

    const { acknowledged, unknown } = writers;
    const last = Math.max(...[...acknowledged.values()].map(({ index }) => index));
    await cluster.applied(last);
    console.info(`${acknowledged.size} acknowledged, ${unknown.size} with an unknown outcome, entry ${last}`);
    for (const name of NAMES) {
      const jobs = await jobsOf(name, last);
      for (const [title, { id }] of acknowledged) expect([name, title, jobs.get(title)]).toEqual([name, title, [id]]);
      for (const title of unknown) expect(jobs.get(title)?.length ?? 0).toBeLessThanOrEqual(1);
      expect([...jobs.keys()].filter((title) => !acknowledged.has(title) && !unknown.has(title))).toEqual([]);
    }
    const { history } = clients;
    const answered = history.filter(({ returned }) => returned !== undefined);
    console.info(
      `${answered.length} concurrent moves and reads were answered, ${history.length - answered.length} were not`,
    );
    expect(linearizable(history, trafficLight)).toBeUndefined();
    // Shows that the check detects a single wrong answer.
    const read = answered.findLast(({ input }) => input.to === undefined)!;
    const wrong = history.map((operation) => (operation === read ? { ...read, output: 'blue' } : operation));
    expect(linearizable(wrong, trafficLight)?.unexplained.output).toBe('blue');
    const statuses = await Promise.all(NAMES.map((name) => status(name, last)));
    expect(new Set(statuses.map(({ hash }) => hash)).size).toBe(1);
    const from = Math.max(...statuses.map(({ floor }) => floor as number));
    const hashes = await Promise.all(
      NAMES.map((name) => cluster.ask(name, `/hashes?from=${from}&to=${String(statuses[0]!['offset'])}`)),
    );
    const [hashesOfFirst, ...others] = hashes.map(({ body }) => body['hashes'] as readonly unknown[]);
    expect(hashesOfFirst!.length).toBeGreaterThan(0);
    for (const other of others) expect(other).toEqual(hashesOfFirst);
    // Snapshots were taken and installed, so that no node has its first batches.
    for (const { floor } of statuses) expect(floor).toBeGreaterThan(1);
  }, 400_000);

  it('answers reads at a minimum index, linearizable reads, and blocking queries', async () => {
    const leader = await cluster.leader();
    const follower = followerOf(leader);
    const { body } = await cluster.ask(follower, '/commands/start', { definition: 'job', title: 'last' });
    const read = await cluster.ask(follower, `/instances/${String(body['value'])}?index=${String(body['index'])}`);
    expect(read).toMatchObject({ status: 200, body: { title: 'last', state: 'open' } });
    expect(await cluster.ask(leader, '/board/job?linearizable=1')).toMatchObject({ status: 200 });
    expect(await cluster.ask(follower, '/board/job?linearizable=1')).toMatchObject({
      status: 503,
      body: { outcome: 'refused' },
    });

    const { body: before } = await cluster.ask(follower, '/board/job');
    const watched = cluster.ask(follower, `/watch/job?since=${String(before['index'])}`);
    await cluster.ask(leader, '/commands/move', { id: body['value'], to: 'done' });
    const { done } = (await watched).body['value'] as { readonly done: number };
    expect(done).toBe(1);
    const rejected = await cluster.ask(leader, '/commands/move', { id: body['value'], to: 'open' });
    expect(rejected).toMatchObject({
      status: 409,
      body: { status: 'rejected', code: 'IllegalMove', data: { legal: [] } },
    });
  }, 60_000);
});
