import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { fileLog } from '../../../../src/entries/log-file.js';
import { idsOf, testCluster } from '../../../support/state-machines/nodes.js';

it("repairs the first header of a node's folder from its backup", async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const node = await open('n1');
  await node.run('add', { id: 'a', name: 'a' });
  await node.close();
  const [dir, from] = [join(root, 'n1'), join(root, 'backup')];
  await fileLog({ dir }).backup(from);
  const segments = readdirSync(dir).filter((name) => name.startsWith('log-'));
  const path = join(dir, segments.sort()[0]!);
  const bytes = readFileSync(path);
  bytes[20]! ^= 1;
  writeFileSync(path, bytes);
  const repair = await fileLog({ dir }).repair({ from });
  expect(repair).toMatchObject({ before: { isWhole: false }, after: { isWhole: true, floor: 1 } });
  expect(await idsOf(await open('n1'))).toEqual(['a']);
});
