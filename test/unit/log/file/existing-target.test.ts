import { existsSync, lstatSync, mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { fileLog, type Disk, type Host } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { scratch } from '../../../../cli/test/support/memoir.js';
import { systemDisk } from '../../../../src/log/file/host/node-host.js';
import { idsIn, openPeople } from '../../../support/logs/backups.js';

/** A log with two rows, and an empty folder that only its owner may read. */
async function prepare() {
  const root = scratch();
  const from = join(root, 'data');
  const to = join(root, 'target');
  await using program = await openPeople(fileLog({ dir: from }));
  await program.add(2);
  mkdirSync(to, { mode: 0o700 });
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
    expect(readdirSync(to).filter((name) => /replace|erased|aside/.test(name))).toEqual([]);
    expect(await idsIn(fileLog({ dir: to }))).toEqual([1, 2]);
  });

  it('removes what an interrupted one has left', async () => {
    const { from, to } = await prepare();
    const left = join(to, `replace-${'0'.repeat(32)}.tmp`);
    mkdirSync(left);
    writeFileSync(join(left, 'clean'), '');
    await copy(from, to, {});
    expect(existsSync(left)).toBe(false);
  });

  it('is refused if the folder gets files meanwhile', async () => {
    const { from, to } = await prepare();
    const link: Disk['link'] = (...paths) => {
      writeFileSync(join(to, 'other'), '');
      return systemDisk().link(...paths);
    };
    await expect(copy(from, to, { disk: { ...systemDisk(), link } })).rejects.toMatchObject({ code: 'LogNotEmpty' });
    expect(readdirSync(to)).toEqual(['other']);
  });
});
