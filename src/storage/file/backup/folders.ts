import { isAbsolute, relative } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { removeIfExists } from '../files/atomic-write.js';
import {
  BACKUP_RECORD,
  CLAIM_FILE,
  CONSUMERS,
  floorsIn,
  indexesIn,
  RESTORE_RECORD,
  segmentsIn,
  SET_RELEASES,
  SHUTDOWN_MARKER,
  snapshotsIn,
  temporaryFilesIn,
  UNFINISHED,
} from '../files/file-names.js';
import { hasCode, listIfExists, type Disk } from '../host/disk.js';
import { setAsideIn } from '../recovery/replacement-files.js';

/** @throws `OptionInvalid` if the folder for a copy is within that of the log */
export function checkOutside(to: string, from: string): void {
  const steps = relative(from, to);
  if (steps !== '' && !/^\.\.(?:[/\\]|$)/.test(steps) && !isAbsolute(steps))
    throw new MemoirError('OptionInvalid', `${to} is within ${from}: give a folder elsewhere`, { file: to });
}

/** What file systems and file managers put into a volume or folder by themselves. */
const SYSTEM_FILES = ['lost+found', 'System Volume Information', '$RECYCLE.BIN', '.DS_Store'];

/** The names in a folder, without lock files, temporary ones and those of the system. */
export function contentsIn(names: readonly string[]): readonly string[] {
  const ignored = [...SYSTEM_FILES, ...temporaryFilesIn(names)];
  return names.filter((name) => !name.startsWith('lock-') && !ignored.includes(name));
}

const UNNUMBERED_FILES = [SHUTDOWN_MARKER, CONSUMERS, BACKUP_RECORD, RESTORE_RECORD, CLAIM_FILE, SET_RELEASES];

/** The names that make up a log or a backup. */
export function logFilesIn(names: readonly string[]): readonly string[] {
  const numbered = [segmentsIn, snapshotsIn, indexesIn, floorsIn]
    .flatMap((filesIn) => filesIn(names))
    .map(([, name]) => name);
  const others = names.filter((name) => UNNUMBERED_FILES.includes(name));
  return [...numbered, ...setAsideIn(names), ...others].filter((name) => name !== UNFINISHED);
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
