import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it, onTestFinished, vi } from 'vitest';

import { LogTail } from '../../../../../src/snapshots/merge/log-tail.js';
import { hashesOf, testCluster, type TestNode } from '../../../../support/state-machines/nodes.js';

it('a node merges many entries into its snapshot when it restarts, and keeps their states and hashes', async () => {
  const { open, root, errors } = testCluster({ hasFolders: true });
  const node = await open('n1');
  const dir = join(root, 'n1');
  const first = await node.run('add', { id: 'first', name: 'web' });
  const snapshots = () => readdirSync(dir).filter((file) => file.startsWith('snapshot-'));
  const kept = snapshots();
  for (let round = 0; round < 45; round++) {
    await Promise.all(Array.from({ length: 99 }, (_, i) => node.run('add', { id: `${i}.${round}`, name: 'web' })));
    await node.run('remove', `0.${round}`);
  }
  const pastOf = (one: TestNode) =>
    Array.fromAsync([0, 1, 150, 4000], async (n) => [
      one.stateHash(first.index + n),
      (await one.store.asOf(first.offset + n)).jobs.size,
    ]);
  const past = await pastOf(node);
  const hashes = await hashesOf(node);
  const { appliedIndex } = node;
  await node.close();
  for (const file of snapshots()) if (!kept.includes(file)) rmSync(join(dir, file));

  const load = vi.spyOn(LogTail.prototype, 'load');
  onTestFinished(() => load.mockRestore());
  const restarted = await open('n1');
  expect(load.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  expect(await pastOf(restarted)).toEqual(past);
  expect(new Set([restarted.stateHash(appliedIndex)])).toEqual(hashes);
  expect(errors).toEqual([]);
});
