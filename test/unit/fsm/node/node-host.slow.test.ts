import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';

import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import type { Consensus, ConsensusPlan } from '../../../../src/entries/fsm.js';
import { effects, MemoirError, projection } from '../../../../src/entries/index.js';
import { trackTimers } from '../../../support/async/running-timers.js';
import { testCluster, v1, type TestNode } from '../../../support/state-machines/nodes.js';

const add = (node: TestNode, id: string) => node.run('add', { id, name: id });
const closeAll = (nodes: readonly TestNode[]) => Promise.all(nodes.map((node) => node.close()));
const never = () => new Promise<never>(() => undefined);
const refuse = () => Promise.reject(new MemoirError('LogRefused', 'not now'));

function setUp(hasFolders: boolean) {
  const timers = trackTimers();
  const made = testCluster({ hasFolders });
  return { ...made, leftovers: () => [...timers(), ...openFiles().filter((path) => path.startsWith(made.root))] };
}

/** Empty on systems other than Linux. */
function openFiles(): string[] {
  const dir = '/proc/self/fd';
  const links = existsSync(dir) ? readdirSync(dir).map((name) => `${dir}/${name}`) : [];
  // The listing has used a descriptor itself, which is closed by now.
  return links.filter((link) => existsSync(link)).map((link) => readlinkSync(link));
}

function withMethods(plan: ConsensusPlan, methods: Partial<Consensus>): ConsensusPlan {
  return { start: async (listener) => ({ ...(await plan.start(listener)), ...methods }) };
}

/** Starts one call of each kind that waits. */
function callsOn(node: TestNode): Promise<unknown>[] {
  return [
    node.run('count', null),
    node.read((db) => db.jobs.size),
    node.watch(() => 0, { since: node.appliedIndex, timeoutMs: 60_000 }),
    node.waitFor(1_000_000),
    node.confirmEnvironment(),
    node.deleteHistory(0),
  ];
}

describe.each([
  ['in memory', false],
  ['with folders', true],
])('closed nodes %s leave nothing running', (_where, hasFolders) => {
  it.each(['01', '10', '012', '210', '102'])('when they close together, in the order %s', async (order) => {
    const { open, leftovers, errors } = setUp(hasFolders);
    const nodes: TestNode[] = [];
    while (nodes.length < order.length) nodes.push(await open(`n${nodes.length}`));
    for (const node of nodes) await node.run('count', null);
    await closeAll(Array.from(order, (at) => nodes[Number(at)]!));
    expect(leftovers()).toEqual([]);
    expect(errors).toEqual([]);
  });

  it('when a node is elected at any step of closing', async () => {
    const { open, cluster, leftovers } = setUp(hasFolders);
    for (let steps = 0; steps < 12; steps++) {
      const node = await open('n1');
      await node.run('count', null);
      const closed = node.close();
      for (let i = 0; i < steps; i++) await Promise.resolve();
      if (cluster.leader !== undefined) cluster.elect('n1');
      await closed;
      expect(leftovers()).toEqual([]);
    }
  });

  it.each([0, 1, 3, 10, 30])('with calls in flight, %i turns after opening', async (turns) => {
    const { openThree, leftovers } = setUp(hasFolders);
    const nodes = await openThree();
    const calls = Promise.allSettled(nodes.flatMap(callsOn));
    for (let i = 0; i < turns; i++) await setImmediate();
    await closeAll(nodes);
    expect(leftovers()).toEqual([]);
    await calls;
  });

  it('without a leader, and their calls fail with StoreClosed', async () => {
    const { open, cluster, leftovers } = setUp(hasFolders);
    const node = await open('n1');
    await add(node, 'a');
    cluster.elect(undefined);
    const waiting = Promise.allSettled(callsOn(node));
    await setImmediate();
    await node.close();
    const late = Promise.allSettled(callsOn(node));
    expect(leftovers()).toEqual([]);
    for (const outcome of [...(await waiting), ...(await late)])
      expect(outcome).toMatchObject({ reason: { code: 'StoreClosed' } });
  });

  it('while the leader of a new release builds a projection', async () => {
    const { open, leftovers } = setUp(hasFolders);
    const old = [await open('n1'), await open('n2')] as const;
    await add(old[1], 'a');
    await closeAll(old);
    const reached = Promise.withResolvers<void>();
    const on = { changes: { jobs: () => reached.resolve() } };
    const projections = [projection({ name: 'copy', sources: v1.tables, tables: { copy: v1.tables.jobs }, on })];
    const release = { ...v1, projections };
    const nodes = [await open('n1', release), await open('n2', release)];
    await reached.promise;
    await closeAll(nodes);
    expect(leftovers()).toEqual([]);
  });

  it('after a halt', async () => {
    const { openThree, cluster, leftovers } = setUp(hasFolders);
    const nodes = await openThree();
    await add(nodes[0], 'a');
    cluster.append(Uint8Array.of(255));
    await expect.poll(() => nodes.every((node) => node.status().state === 'halted')).toBe(true);
    await closeAll(nodes);
    expect(leftovers()).toEqual([]);
  });

  it('while an effect waits for its next attempt', async () => {
    const { open, leftovers } = setUp(hasFolders);
    const events = { Rang: z.object({}) };
    const commands = { ring: commandOn(v1.tables, events)(z.null(), (tx) => void tx.emit('Rang', {})) };
    const handler = vi.fn<typeof refuse>(refuse);
    const bell = effects({ name: 'bell', events, on: { Rang: handler } });
    const node = await open('n1', { ...v1, environment: 'test', events, commands, effects: [bell] });
    await node.run('ring', null);
    await expect.poll(() => handler).toHaveBeenCalled();
    await node.close();
    expect(leftovers()).toEqual([]);
  });
});

describe('a closed node leaves nothing running', () => {
  it('with subscribers of the cluster and of the node', async () => {
    const { openThree, leftovers } = setUp(true);
    const nodes = await openThree({ ...v1, environment: 'test', subscriptions: ['shared'] });
    await add(nodes[0], 'a');
    const received = new Set<string>();
    const subscribe = ({ store }: TestNode, name: string) =>
      store.changes({ name, from: 'now' }).forEach((message) => {
        received.add(name);
        message.ack();
      });
    const streams = nodes.flatMap((node) => [subscribe(node, 'shared'), subscribe(node, 'local')]);
    await add(nodes[1], 'b');
    await expect.poll(() => received.size).toBe(2);
    await closeAll(nodes);
    expect(leftovers()).toEqual([]);
    await Promise.all(streams);
  });

  it.each([
    ['refuses', refuse],
    ['never answers', never],
  ])('while it copies the history from a leader that %s', async (_, requestLeader) => {
    const { open, cluster, leftovers } = setUp(true);
    const leader = await open('n1');
    await leader.consensus.compact((await add(leader, 'a')).index);
    const node = await open('n2', v1, withMethods(cluster.member('n2'), { requestLeader }));
    await expect.poll(() => node.status().waitingFor).toBe('the history from the leader');
    await closeAll([node, leader]);
    expect(leftovers()).toEqual([]);
  });

  it('while a restore waits for the bytes of its backup', async () => {
    const { open, leftovers } = setUp(true);
    const node = await open('n1');
    await add(node, 'a');
    void node.restore({ [Symbol.asyncIterator]: () => ({ next: never }) });
    await node.close();
    expect(leftovers()).toEqual([]);
  });

  it.each(['transferLeadership', 'close'] as const)('if %s of its consensus library throws', async (method) => {
    const { openThree, leftovers } = setUp(true);
    const [leader, ...others] = await openThree();
    await expect.poll(() => leader.status().members.filter((one) => one.isReachable)).toHaveLength(3);
    vi.spyOn(leader.consensus, method).mockImplementation(() => {
      throw new Error('broken');
    });
    await expect(leader.close()).rejects.toThrow('broken');
    await closeAll(others);
    expect(leftovers()).toEqual([]);
  });
});

it('leaves nothing running if the consensus library fails to start', async () => {
  const { open, leftovers } = setUp(true);
  await expect(open('n1', v1, { start: refuse })).rejects.toThrow('not now');
  expect(leftovers()).toEqual([]);
});
