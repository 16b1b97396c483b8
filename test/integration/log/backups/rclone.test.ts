import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { memoir, scratch } from '../../../../cli/test/support/memoir.js';
import { idsIn, openPeople, textIn } from '../../../support/logs/backups.js';

it('has a whole copy off site after an interrupted upload, and no erased value after the next one', async () => {
  const root = scratch();
  const path = (name: string) => join(root, name);
  // The command in docs/operate/backups.md, with local folders as the remote.
  const sync = (from: string, to: string, ...flags: string[]) =>
    spawnSync('rclone', ['sync', '--checksum', '--exclude', 'lock-*', path(from), path(to), '--config', '', ...flags])
      .status;
  const upload = () => [sync('backup', 'a'), sync('backup', 'b')];
  const restored = async (remote: string) => {
    sync(remote, 'download');
    const log = fileLog({ dir: join(scratch(), 'data') });
    await log.restore(path('download'));
    return idsIn(log);
  };
  const log = fileLog({ dir: path('data') });
  await using program = await openPeople(log);
  await program.add(2);
  await program.store.saveSnapshot();
  await log.updateBackup(path('backup'));
  expect(upload()).toEqual([0, 0]);

  await program.add(1, 'x'.repeat(100_000));
  await program.store.erase({ table: 'people', key: 1 });
  await log.updateBackup(path('backup'));
  const interrupted = ['--max-transfer', '50k', '--transfers', '1', '--check-first', '--order-by', 'name'];
  expect(sync('backup', 'a', ...interrupted)).not.toBe(0);
  expect((await memoir('verify', path('a'))).code).toBe(4);
  await expect(restored('a')).rejects.toMatchObject({ code: 'Damaged' });
  expect(await restored('b')).toEqual([1, 2]);

  expect(upload()).toEqual([0, 0]);
  expect(await restored('a')).toEqual([2, 3]);
  expect(textIn(path('a')) + textIn(path('b'))).not.toContain('Person 1.');
});
