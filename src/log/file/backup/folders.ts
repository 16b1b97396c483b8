import { isAbsolute, relative } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { removeIfExists } from '../files/atomic-write.js';
import { hasCode, listIfExists, type Disk } from '../host/disk.js';

/** @throws `OptionInvalid` if the folder for a copy is within that of the log */
export function checkOutside(to: string, from: string): void {
  const steps = relative(from, to);
  if (steps !== '' && !/^\.\.(?:[/\\]|$)/.test(steps) && !isAbsolute(steps))
    throw new MemoirError('OptionInvalid', `${to} is within ${from}: give a folder elsewhere`, { file: to });
}

/** Removes files of a log, and folders with files that were set aside. */
export async function removeAll(disk: Disk, dir: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const remove = name.startsWith('aside-') ? removeCopy : removeIfExists;
    await remove(disk, `${dir}/${name}`);
  }
}

/** Removes a folder with files of a log, if it exists. */
export async function removeCopy(disk: Disk, dir: string): Promise<void> {
  const names = await listIfExists(disk, dir);
  await removeAll(disk, dir, names);
  if (names.length > 0) await disk.syncDir(dir);
  await disk.removeEmptyDir?.(dir).catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT')) throw error;
  });
}
