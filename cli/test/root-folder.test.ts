import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { isRoot, storeAt } from '../src/stores/root-folder.js';

it('treats a folder as a tenant root only if `stores` and `lock` in it are folders', () => {
  const dir = testFolder();
  for (const name of ['stores', 'lock']) writeFileSync(join(dir, name), '');
  expect(isRoot(dir)).toBe(false);
});

it('finds the folder of a store by each spelling that the file system accepts', () => {
  const root = testFolder();
  for (const name of ['stores', 'lock']) mkdirSync(join(root, name));
  const found = { root, name: 'acme' };
  const ignoresCase = existsSync(join(root, 'Stores'));
  expect(storeAt(join(root, 'stores', 'acme'))).toEqual(found);
  expect(storeAt(join(root, 'Stores', 'acme'))).toEqual(ignoresCase ? found : undefined);
  expect(storeAt(join(root, 'lock', 'acme'))).toBeUndefined();
});
