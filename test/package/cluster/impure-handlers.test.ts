import { expect, it } from 'vitest';

import { Cluster, FOUNDERS } from './cluster.js';

it('keeps all nodes running and equal if handlers log, read the clock, are random, or overflow the stack', async () => {
  const cluster = await Cluster.found();
  const acknowledged: string[] = [];
  async function runOnEachNode(): Promise<void> {
    for (const [id, node] of cluster.nodes) {
      await expect(node.call('run', 'recurse', id)).rejects.toThrow('call stack');
      acknowledged.push((await node.call('run', 'stamp', id)).value as string);
    }
  }

  await runOnEachNode();
  const leader = await cluster.leader();
  await cluster.stop(leader, 'a crash');
  await cluster.leader();
  await runOnEachNode();
  await cluster.start(leader, 1);
  await cluster.untilActive(1);

  const stored = (await cluster.all('rows')).map(({ notes }) => notes.map(({ id }) => id));
  expect(stored).toEqual(FOUNDERS.map(() => acknowledged.toSorted()));
  expect(await cluster.hashes()).toHaveLength(1);
  expect(cluster.reports.filter(({ reason }) => reason === 'NodeHalted')).toEqual([]);
});
