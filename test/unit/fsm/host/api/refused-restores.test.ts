import { expect, it } from 'vitest';

import { idsOf, testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

it('refuses a backup whose release a member lacks, and keeps the state', async () => {
  const source = await testCluster().open('n1', v2);
  await source.waitForRelease();
  const backup = await source.store.snapshot().toBytes();
  const { open, cluster } = testCluster();
  const old = await open('n1');
  await old.run('add', { id: 'a', name: 'web' });
  const leader = await open('n2', { ...v2, previous: v1 });
  cluster.elect('n2');
  await expect.poll(() => leader.status().members.map(({ releases }) => releases?.includes(2))).toEqual([false, true]);
  await expect(leader.restore(backup)).rejects.toThrow('release 2, which the program on n1 lacks');
  expect([await idsOf(old), await idsOf(leader.previous as never)]).toEqual([['a'], ['a']]);
});
