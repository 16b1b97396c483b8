import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { upgrade } from 'memoir';
import { describe, expect, it, onTestFinished } from 'vitest';

import { testCluster, v1, v2, type TestNode } from '../../test/support/state-machines/nodes.js';
import { adminHandler } from '../starter/cluster/admin.js';

async function passes(path: string, node: TestNode): Promise<boolean> {
  const consensus = { status: () => Promise.resolve({ members: [{ id: node.consensus.id, isVoter: true }] }) };
  const admin = createServer(adminHandler({ consensus, status: () => node.status() } as never, undefined as never));
  await once(admin.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void admin.close());
  return (await fetch(`http://127.0.0.1:${(admin.address() as AddressInfo).port}${path}`, { method: 'HEAD' })).ok;
}

describe("the cluster starter's /ready", () => {
  it('lets a rollout with a data upgrade reach the last node', async () => {
    const tables = { ...v1.tables, tokens: v2.tables.tokens };
    const copy = upgrade({
      name: 'copy',
      from: v1.tables,
      to: tables,
      run(old, tx) {
        for (const { id } of old.jobs.scan()) tx.tokens.put({ id });
      },
    });
    const { open, openThree } = testCluster({ hasFolders: true });
    const nodes = [...(await openThree())];
    await nodes[0]!.run('add', { id: 'a', name: 'a' });
    for (const i of [2, 1, 0]) {
      await nodes[i]!.close();
      const node = (nodes[i] = await open(`n${i + 1}`, { ...v1, tables, upgrades: [copy] }));
      await expect.poll(() => passes('/ready', node)).toBe(true);
      if (i > 0) await expect(node.read(() => 0, { timeoutMs: 50 })).rejects.toMatchObject({ code: 'LogRefused' });
    }
    for (const node of nodes) expect(await node.read((db) => db.tokens.has('a'))).toBe(true);
  });

  it('stops a rollout at the first node if the data do not fit, and lets that node live', async () => {
    const { open, openThree } = testCluster({ hasFolders: true });
    const [n1, , n3] = await openThree();
    for (const id of ['a', 'b']) await n3.run('add', { id, name: 'not unique' });
    await n3.close();
    const node = await open('n3', v2);
    await expect
      .poll(() => node.status())
      .toMatchObject({ state: 'stale', problem: expect.stringContaining('not fit') });
    expect([await passes('/ready', node), await passes('/health', node)]).toEqual([false, true]);
    expect(await passes('/ready', n1)).toBe(true);
  });
});
