import { lstatSync, mkdirSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import { fileLog, type Disk, type Host } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople } from '../../../support/logs/backups.js';

/** A log with two rows, and an empty volume that only its owner may read. */
async function prepare() {
  const root = testFolder();
  const from = join(root, 'data');
  const to = join(root, 'target');
  await using program = await openPeople(fileLog({ dir: from }));
  await program.add(2);
  mkdirSync(to, { mode: 0o700 });
  mkdirSync(join(to, 'lost+found'));
  return { root, from, to };
}

describe.each([
  ['a backup', (from: string, to: string, host: Partial<Host>) => fileLog({ dir: from, host }).backup(to)],
  [
    'a restore to a moment',
    (from: string, to: string, host: Partial<Host>) => fileLog({ dir: to, host }).restore(from, { at: 2 }),
  ],
])('%s into an empty folder', (_, copy) => {
  it('keeps that folder and its permissions, also behind a link', async () => {
    const { root, from, to } = await prepare();
    const { ino, mode } = statSync(to);
    const link = join(root, 'link');
    symlinkSync(to, link, 'junction');
    await copy(from, link, {});
    expect(statSync(to)).toMatchObject({ ino, mode });
    expect(lstatSync(link).isSymbolicLink()).toBe(true);
    expect(readdirSync(to).filter((name) => /tmp|log-0+\./.test(name))).toEqual([]);
    expect(await idsIn(fileLog({ dir: to }))).toEqual([1, 2]);
  });

  it('does not open until it is complete, and can be repeated after a failure at any step', async () => {
    const { root, from } = await prepare();
    for (let step = 0, isComplete = false; !isComplete; step++) {
      const to = join(root, `target-${step}`);
      mkdirSync(to);
      // From that step on, nothing changes any more, as if the process were killed.
      let left = step;
      const real = systemDisk();
      const isMove = (path: string) => dirname(resolve(path)) === to && !/lock-/.test(path);
      const check = (path: string) =>
        left < 0 || (isMove(path) && --left < 0) ? Promise.reject(new Error('killed')) : undefined;
      const disk: Disk = {
        ...real,
        rename: (old, path) => check(path) ?? real.rename(old, path),
        remove: (path) => check(path) ?? real.remove(path),
      };
      isComplete = await copy(from, to, { disk }).then(Boolean, () => false);
      if (!isComplete) {
        await expect(fileLog({ dir: `${to}-restored` }).restore(to)).rejects.toThrow(/no log|has not finished/);
        if (step > 0)
          for (const call of ['open', 'repair'] as const)
            await expect(fileLog({ dir: to })[call]()).rejects.toThrow('has not finished');
        await copy(from, to, {});
      }
      expect(await idsIn(fileLog({ dir: to }))).toEqual([1, 2]);
    }
  });

  it('keeps writers out meanwhile, and is refused if there are other files', async () => {
    const { from, to } = await prepare();
    const opened: unknown[] = [];
    const makeDir = async (path: string) => {
      await systemDisk().makeDir(path);
      if (opened.length === 0)
        opened.push(
          await fileLog({ dir: to })
            .open()
            .catch((error: unknown) => error),
        );
    };
    await copy(from, to, { disk: { ...systemDisk(), makeDir } });
    expect(opened).toMatchObject([{ code: 'LogLocked' }]);
    await expect(copy(from, to, {})).rejects.toMatchObject({ code: 'LogNotEmpty' });
  });
});

it('refuses to open a backup whose first update is incomplete', async () => {
  const { from, to } = await prepare();
  const makeDir = (path: string) => (path === to ? Promise.resolve() : Promise.reject(new Error('killed')));
  const killed = fileLog({ dir: from, host: { disk: { ...systemDisk(), makeDir } } });
  await expect(killed.updateBackup(to)).rejects.toThrow('killed');
  await expect(fileLog({ dir: to }).follow()).rejects.toThrow('has not finished');
  await fileLog({ dir: from }).updateBackup(to);
  expect(await idsIn(fileLog({ dir: to }))).toEqual([1, 2]);
});
