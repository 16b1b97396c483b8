import { expect, it } from 'vitest';

import { deployingCluster } from '../../../../support/state-machines/deploys.js';
import { hashesOf, testCluster, v1 } from '../../../../support/state-machines/nodes.js';

const hotfix = { ...v1, checksum: 'hotfix' };
const main = { ...v1, checksum: 'main' };

it('refuses a node with another checksum for the active release, but not one without a checksum', async () => {
  const { open, errors } = testCluster({ hasFolders: true });
  const leader = await open('n1', hotfix);
  await leader.run('add', { id: 'a', name: 'a' });
  const without = await open('n2', v1);
  expect((await hashesOf(leader, without)).size).toBe(1);
  await without.close();
  await expect(open('n2', main)).rejects.toMatchObject({ reasons: ['the checksum has changed'] });
  const joining = await open('n3', { ...main, log: undefined });
  await expect.poll(() => joining.status().halted).toContain('the checksum has changed');
  expect([joining.store.head, errors.map(({ node }) => node)]).toEqual([0, ['n3']]);
});

it('does not activate a release while members have different checksums for it', async () => {
  const { open } = testCluster();
  const next = { release: 2, previous: v1 };
  const old = await open('n1', v1);
  await old.run('add', { id: 'a', name: 'a' });
  const node = await open('n2', { ...hotfix, ...next });
  await old.close();
  const other = await open('n1', { ...main, ...next });
  await expect.poll(() => node.status().activation?.problem).toBe('n2 has another checksum for release 2 than n1');
  await other.close();
  await open('n1', { ...hotfix, ...next });
  await node.waitForRelease();
});

it('ignores the checksum of an earlier release if the active one has none', async () => {
  const { deploy, nodes, open, log } = deployingCluster(['n1', 'n2']);
  await deploy(hotfix);
  await (await deploy(v1)).close();
  const node = await open('n1', { ...main, release: 2, log });
  expect((await hashesOf(node, nodes[1]!)).size).toBe(1);
});

it.each(['', 7, 'x'.repeat(257)])('refuses an invalid checksum (%#)', async (checksum) => {
  await expect(testCluster().open('n1', { ...v1, checksum })).rejects.toMatchObject({ path: 'checksum' });
});
