import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';
import { modulePath, writeTasks } from './support/task-store.js';

it('reads the folder of a node, and refuses to write to it', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  writeFileSync(join(dir, 'memoir-node'), '');
  const rows = join(testFolder(), 'rows.jsonl');
  writeFileSync(rows, (await memoir('rows', dir, 'tasks', '--json')).out);
  const definitions = ['--definitions', modulePath];
  for (const args of [
    ['compact', dir, '--keep', '1'],
    ['compact', dir, '--keep', '1', ...definitions],
    ['undo', dir, '2', ...definitions],
    ['import', dir, 'tasks', rows, ...definitions],
  ])
    expect((await memoir(...args)).err).toContain('is the folder of a node');
  for (const args of [
    ['verify', dir],
    ['sql', dir, 'select count(*) from tasks'],
  ])
    expect(await memoir(...args)).toMatchObject({ code: 0, err: '' });
});

it('warns of the data of a node that has diverged, also in its backups', async () => {
  const [dir, whole, updated] = [
    join(testFolder(), 'data'),
    join(testFolder(), 'whole'),
    join(testFolder(), 'updated'),
  ];
  await writeTasks(dir);
  writeFileSync(join(dir, 'memoir-agreement'), '{"divergedAt":7}');
  for (const args of [
    ['backup', dir, whole],
    ['backup', dir, updated, '--update'],
    ['verify', updated],
    ['restore', whole, join(testFolder(), 'restored')],
  ])
    expect(await memoir(...args)).toMatchObject({ code: 0, err: expect.stringContaining('its cluster at entry 7') });
});
