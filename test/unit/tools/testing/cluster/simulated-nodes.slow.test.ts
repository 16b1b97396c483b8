import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { simulateNodes } from '../../../../../src/entries/testing.js';
import { platform } from '../../../../../src/platform/platform.js';
import { Job, v1 } from '../../../../support/state-machines/nodes.js';

async function started(definitionsOf: (name: string) => typeof v1 = () => v1, nodes = 3) {
  const cluster = simulateNodes({
    seed: 1,
    nodes,
    faults: { crashes: 0, partitions: 0, lost: 0 },
    open: (options, { name }) => openNode({ ...definitionsOf(name), ...options, stateHash: true }),
  });
  onTestFinished(() => cluster.close());
  await cluster.run(1000);
  return cluster;
}

describe('simulateNodes', () => {
  it('runs a single node, and leaves the real timers in place', async () => {
    const real = { ...platform };
    const cluster = await started(undefined, 1);
    const node = cluster.node('n1')!;
    const size = node.run('add', { id: 'a', name: 'web' }).then(() => node.read((db) => db.jobs.size));
    await cluster.run(100);
    expect(await size).toBe(1);
    expect(platform).toEqual(real);
  });

  it('gives all nodes the state of the leader, if their handlers differ', async () => {
    const addOf = (name: string) => commandOn(v1.tables)(Job, (tx, { id }) => tx.jobs.put({ id, name }).name);
    const cluster = await started((name) => ({ ...v1, commands: { ...v1.commands, add: addOf(name) } }));
    const answers = cluster.names.map((id) => cluster.node(id)!.run('add', { id, name: '' }));
    await cluster.settle();
    expect(await Promise.all(answers)).toMatchObject(answers.map(() => ({ value: cluster.leader })));
    expect(new Set(cluster.names.map((name) => cluster.node(name)!.stateHash())).size).toBe(1);
  });

  it('fails with the seed if a node halts', async () => {
    const cluster = await started();
    void cluster.node(cluster.leader!)!.consensus.propose(Uint8Array.of(200));
    await expect(cluster.run(2000)).rejects.toThrow(/has halted.*\(seed 1,/);
  });

  it('restores the backup of a cluster with a longer log, also on a node that is replaced afterwards', async () => {
    const source = await started(undefined, 1);
    for (let i = 0; i < 50; i++) void source.node('n1')!.run('count', null);
    await source.run(100);
    const backup = await source.node('n1')!.store.snapshot().toBytes();
    const cluster = await started();
    const restored = cluster.node(cluster.leader!)!.restore(backup);
    await cluster.run(1000);
    await restored;
    cluster.replace('n2');
    await cluster.settle();
    const answer = cluster.node('n2')!.run('count', null);
    await cluster.run(1000);
    expect((await answer).value).toBe(51n);
  });
});
