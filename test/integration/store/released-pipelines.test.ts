import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { openFolder, stateOf, writeLater } from '../../compatibility/golden/generators/releases/pipeline-e1a2723.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const GOLDEN = join(root, 'test/compatibility/golden/pipeline-e1a2723');

it('continues each durable operator from the state that 0.12 has stored, without a rebuild', async () => {
  const { stored, later } = JSON.parse(readFileSync(join(GOLDEN, 'recorded.json'), 'utf8')) as Record<string, object>;
  const dir = testFolder();
  cpSync(join(GOLDEN, 'folder'), dir, { recursive: true });
  await using store = await openFolder(dir);
  expect(stateOf(store)).toEqual(stored);
  await writeLater(store);
  expect(stateOf(store)).toEqual(later);
  store.check();
});
