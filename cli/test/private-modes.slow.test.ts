import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { expectPrivate, publicFolder } from '../../test/support/folders/private-modes.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';
import { modulePath } from './support/task-store.js';

it('creates folders and files that only the owner can read', async () => {
  const root = publicFolder();
  const at = (name: string): string => join(root, name);
  const csv = join(testFolder(), 'stock.csv');
  writeFileSync(csv, 'shop,part,count\nparis,1,2\n');
  const commands = [
    ['import', at('data'), 'stock', csv, '--create', '--definitions', modulePath],
    ['backup', at('data'), at('backup')],
    ['backup', at('data'), at('updated'), '--update'],
    ['restore', at('backup'), at('restored')],
    ['restore', at('backup'), at('earlier'), '--at', '1'],
    ['restore', at('backup'), at('tenants'), '--store', 'a'],
    ['compact', at('data'), '--keep', '1', '--definitions', modulePath],
  ];
  for (const args of commands) expect([args, await memoir(...args)]).toMatchObject([args, { code: 0 }]);
  expectPrivate(root, ['data', 'backup', 'updated', 'restored', 'earlier', 'tenants']);
});

it.each(['backup', 'restore'])('refuses --definitions for %s', async (command) => {
  const { code, err } = await memoir(command, testFolder(), testFolder(), '--definitions', modulePath);
  expect([code, err]).toEqual([2, expect.stringContaining("unknown option '--definitions'")]);
});
