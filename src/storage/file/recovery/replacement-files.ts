import { removeIfExists } from '../files/atomic-write.js';
import { hasCode, listIfExists, type Disk } from '../host/disk.js';

// A repair that changes all files writes the new ones to a folder of their own. Once that folder has its final name,
// the repair takes effect: if it is interrupted afterwards, the next writer moves the remaining files into place.

const UNFINISHED = /^replace-[0-9a-f]{32}\.tmp$/;
const FINISHED = /^replace-([0-9a-f]{32})$/;

/** A file that marks a replacement as an erasure: the old files, and any set aside earlier, must be deleted. */
export const ERASED = 'erased';

/** The names of damaged files and of folders with replaced ones. */
export function setAsideIn(names: readonly string[]): readonly string[] {
  return names.filter((name) => /^(?:snapshot-\d{16}\.avro\.aside|aside-[0-9a-f]{32})$/.test(name));
}

/** True while the files of a folder are being replaced, or after that was interrupted. */
export function isReplacing(names: readonly string[]): boolean {
  return names.some((name) => FINISHED.test(name));
}

/** The folder for new files, until it is complete. */
export function replacementFolder(dir: string, token: string): string {
  return `${dir}/replace-${token}.tmp`;
}

/** The folder for the files that are replaced. */
export function asideFolder(dir: string, token: string): string {
  return `${dir}/aside-${token}`;
}

/** Moves a file that nothing replaces to the `asideFolder`. */
export async function moveAside(disk: Disk, dir: string, name: string, token: string): Promise<void> {
  await setAside(disk, [name], dir, asideFolder(dir, token));
  await disk.remove(`${dir}/${name}`);
  await disk.syncDir(dir);
}

/** Replaces the files of a log by those in the replacement folder. */
export async function commitReplacement(disk: Disk, dir: string, token: string): Promise<void> {
  await disk.rename(replacementFolder(dir, token), `${dir}/replace-${token}`);
  await disk.syncDir(dir);
  await finishReplacement(disk, dir);
}

/** Completes an interrupted replacement, and removes one that was not committed. */
export async function finishReplacement(disk: Disk, dir: string): Promise<void> {
  for (const name of await disk.list(dir)) {
    const from = `${dir}/${name}`;
    const token = FINISHED.exec(name)?.[1];
    if (token !== undefined) await moveFiles(disk, from, dir, asideFolder(dir, token));
    else if (!UNFINISHED.test(name)) continue;
    await removeFolder(disk, from);
    await disk.syncDir(dir);
  }
  const names = await disk.list(dir);
  if (!names.includes(ERASED)) return;
  await removeSetAside(disk, dir);
  await disk.remove(`${dir}/${ERASED}`);
  await disk.syncDir(dir);
}

export async function removeSetAside(disk: Disk, dir: string): Promise<void> {
  for (const name of setAsideIn(await disk.list(dir)))
    await (name.endsWith('.aside') ? disk.remove(`${dir}/${name}`) : removeFolder(disk, `${dir}/${name}`));
  await disk.syncDir(dir);
}

/**
 * Removes a folder with its files. The writer before may still write to it, or remove it, until it notices that it has
 * lost the lock. What is then left is removed when the log is next opened.
 */
async function removeFolder(disk: Disk, path: string): Promise<void> {
  for (const name of await listIfExists(disk, path)) await removeIfExists(disk, `${path}/${name}`);
  await disk.removeEmptyDir?.(path).catch((error: unknown) => {
    if (!hasCode(error, 'ENOTEMPTY', 'EEXIST', 'ENOENT')) throw error;
  });
}

/** Moves files to a folder. Except in an erasure, it first links the files that they replace into `aside`. */
async function moveFiles(disk: Disk, from: string, to: string, aside: string): Promise<void> {
  const names = await disk.list(from);
  if (!names.includes(ERASED)) await setAside(disk, names, to, aside);
  for (const name of names) await disk.rename(`${from}/${name}`, `${to}/${name}`);
  await disk.syncDir(to);
}

async function setAside(disk: Disk, names: readonly string[], to: string, aside: string): Promise<void> {
  await disk.makeDir(aside);
  for (const name of names) {
    await disk.link(`${to}/${name}`, `${aside}/${name}`).catch((error: unknown) => {
      if (!hasCode(error, 'EEXIST', 'ENOENT')) throw error;
    });
  }
  await disk.syncDir(aside);
}
