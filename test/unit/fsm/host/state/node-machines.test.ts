import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

it('refuses a folder that has batches of a release, but has lost the snapshot of its converted state', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const dir = join(root, 'n1');
  const copy = join(root, 'copy');
  const snapshotsIn = (folder: string) => readdirSync(folder).filter((name) => name.startsWith('snap'));
  const old = await open('n1');
  await old.run('add', { id: 'a', name: 'web' });
  await old.close();
  cpSync(dir, copy, { recursive: true });
  const upgrading = { ...v2, previous: v1 };
  const node = await open('n1', upgrading);
  await node.waitForRelease();
  await node.run('count', null);
  await node.close();
  for (const name of snapshotsIn(dir)) rmSync(join(dir, name));
  for (const name of snapshotsIn(copy)) cpSync(join(copy, name), join(dir, name));
  await expect(open('n1', upgrading)).rejects.toThrow('release 2');
});
