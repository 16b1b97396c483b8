import { setTimeout } from 'node:timers/promises';

import { expect, it } from 'vitest';

import type { Consensus, ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

function afterTransfers(plan: ConsensusPlan, after: () => unknown): ConsensusPlan {
  const wrap = (consensus: Consensus): Consensus => ({
    ...consensus,
    transferLeadership: () => consensus.transferLeadership().then(async () => void (await after())),
  });
  return { start: async (listener) => wrap(await plan.start(listener)) };
}

it('does not get the leadership back while it closes', async () => {
  const { cluster, open } = testCluster();
  const returned: string[] = [];
  // On Raft, a node can report to its successor before it learns that its handover has ended.
  const old = await open(
    'n1',
    v1,
    afterTransfers(cluster.member('n1'), () => setTimeout(200)),
  );
  await old.run('count', null);
  const openNew = (id: string) =>
    open(
      id,
      v2,
      afterTransfers(cluster.member(id), () => returned.push(id)),
    );
  const [second] = [await openNew('n2'), await openNew('n3')];
  await expect.poll(() => second.status().activation?.awaited).toEqual(['n1']);
  await old.close();
  expect(await second.run('count', null)).toMatchObject({ value: 2n });
  expect([returned, cluster.leader]).toEqual([[], 'n2']);
});

it('reports nothing if it gets batches of the new release while it closes', async () => {
  const { cluster, open, errors } = testCluster();
  const written = Promise.withResolvers<unknown>();
  const old = await open(
    'n1',
    v1,
    afterTransfers(cluster.member('n1'), () => written.promise),
  );
  await old.run('count', null);
  const node = await open('n2', v2);
  await expect.poll(() => node.status().activation?.awaited).toEqual(['n1']);
  const closed = old.close();
  await node.run('add', { id: 'a', name: 'a', urgent: true });
  await expect.poll(() => old.status().problem).toContain('do not fit');
  written.resolve(undefined);
  await closed;
  expect(errors).toEqual([]);
});
