// All files of a backup are replaced in three steps, so that there is a whole copy at every moment:
// 1. The new copy is written to `backup-next.tmp` within the folder, and verified.
// 2. It is renamed to `backup-next`. This is the commit point: as long as that folder exists, a restore reads from it.
// 3. The old files are removed, the new ones are linked into place, and `backup-next` is renamed back and removed.
import { writeAtomically } from '../files/atomic-write.js';
import { NEXT_BACKUP, TEMPORARY_SUFFIX, UNFINISHED } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';
import { completeBackup } from './backup-record.js';
import { originOf, type FrozenLog } from './copy-contents.js';
import { logFilesIn, removeAll, removeCopy } from './folders.js';
import { fillFolder, type FolderCopySettings } from './write-folder.js';

export const STAGED_BACKUP = NEXT_BACKUP + TEMPORARY_SUFFIX;

/** The caller holds the lock of the folder. */
export async function replaceBackup(settings: FolderCopySettings, from: FrozenLog, dir: string): Promise<void> {
  const { disk } = settings.host;
  const staged = `${dir}/${STAGED_BACKUP}`;
  try {
    await disk.makeDir(staged);
    await fillFolder(settings, from, staged);
    await completeBackup(disk, staged, originOf(from));
    await disk.rename(staged, `${dir}/${NEXT_BACKUP}`);
  } catch (error) {
    await removeCopy(disk, staged).catch(() => undefined);
    throw error;
  }
  await finishReplacingBackup(disk, dir);
}

/** Completes a replacement that was committed, and removes one that was not. */
export async function finishReplacingBackup(disk: Disk, dir: string): Promise<void> {
  const names = await disk.list(dir);
  const next = `${dir}/${NEXT_BACKUP}`;
  const staged = `${dir}/${STAGED_BACKUP}`;
  // Sync the folder first: the next steps rely on renames that an interrupted update may not have synced.
  await disk.syncDir(dir);
  await removeCopy(disk, staged);
  if (!names.includes(NEXT_BACKUP)) return;
  await writeAtomically(disk, dir, UNFINISHED, []);
  await removeAll(disk, dir, logFilesIn(names));
  for (const name of await disk.list(next)) await linkDurably(disk, `${next}/${name}`, `${dir}/${name}`);
  await disk.syncDir(dir);
  await disk.remove(`${dir}/${UNFINISHED}`);
  await disk.syncDir(dir);
  await disk.rename(next, staged);
  await disk.syncDir(dir);
  await removeCopy(disk, staged);
}

/** Links a file and syncs it. The sync is needed because `link` makes a copy where hard links are unavailable. */
async function linkDurably(disk: Disk, from: string, to: string): Promise<void> {
  await disk.link(from, to);
  const file = await disk.open(to, 'change');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
