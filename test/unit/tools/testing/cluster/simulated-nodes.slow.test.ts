import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { openNode } from '../../../../../src/entries/fsm.js';
import { simulateNodes } from '../../../../../src/entries/testing.js';
import { platform } from '../../../../../src/platform/platform.js';
import { v1 } from '../../../../support/state-machines/nodes.js';

async function started(definitionsOf: (name: string) => typeof v1 = () => v1, nodes = 3) {
  const cluster = simulateNodes({
    seed: 1,
    nodes,
    faults: { crashes: 0, partitions: 0, lost: 0 },
    open: (options, { name }) => openNode({ ...definitionsOf(name), ...options }),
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

  it('fails with the seed if a node diverges', async () => {
    const countOf = (name: string) => commandOn(v1.tables)(z.null(), () => BigInt(name.slice(1)));
    const cluster = await started((name) => ({ ...v1, commands: { ...v1.commands, count: countOf(name) } }));
    const answer = cluster.node('n1')!.run('count', null);
    await expect(cluster.run(2000)).rejects.toThrow(/has diverged from the leader.*\(seed 1,/);
    await answer;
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
