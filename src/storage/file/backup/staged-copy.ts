// A copy of a log is written to a folder of its own, and appears in its target only once it is complete.
//
// A new target is created by a rename. An existing one is reused, since it may be a mount point, a link or the working
// folder, and its owner and permissions protect the data. It is locked, and has the file `UNFINISHED` from before the
// copy begins until all files are in place. After a crash, the folder does not open, and the next copy clears it.
import { dirname, join } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { cleanUpFolder, temporaryName, writeAtomically } from '../files/atomic-write.js';
import { isUnfinishedCopy, UNFINISHED } from '../files/file-names.js';
import { listIfExists, type Disk } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { fencedDisk } from '../lock/fenced-disk.js';
import { acquireWriterLock } from '../lock/writer-lock.js';
import { contentsIn, logFilesIn, removeAll, removeCopy } from './folders.js';

const STAGED_COPY = 'copy.tmp';

/**
 * @param fill writes the copy to a folder that exists
 * @throws (rejects) `LogNotEmpty`, `LogLocked`
 */
export async function stageCopy<A>(host: Host, to: string, fill: (dir: string) => Promise<A>): Promise<A> {
  await checkEmpty(host.disk, to);
  if (host.disk.exists?.(to) !== true) return createFolder(host.disk, to, fill);
  const lock = await acquireWriterLock(host, to);
  try {
    await checkEmpty(host.disk, to);
    await lock.settle();
    return await fillExisting(fencedDisk(host.disk, lock), to, fill);
  } finally {
    await lock.release();
  }
}

async function createFolder<A>(disk: Disk, to: string, fill: (dir: string) => Promise<A>): Promise<A> {
  // `join` removes a slash at the end.
  const dir = temporaryName(join(to, '.'));
  try {
    await disk.makeDir(dir);
    const result = await fill(dir);
    // This fails if the target has got files meanwhile.
    await disk.rename(dir, to);
    await disk.syncDir(dirname(dir));
    return result;
  } catch (error) {
    await removeCopy(disk, dir).catch(() => undefined);
    throw error;
  }
}

async function fillExisting<A>(disk: Disk, to: string, fill: (dir: string) => Promise<A>): Promise<A> {
  const dir = join(to, STAGED_COPY);
  let result: A;
  try {
    await writeAtomically(disk, to, UNFINISHED, []);
    await clear(disk, to);
    await disk.makeDir(dir);
    result = await fill(dir);
    for (const name of logFilesIn(await disk.list(dir))) await disk.rename(`${dir}/${name}`, `${to}/${name}`);
    await removeCopy(disk, dir);
  } catch (error) {
    await clear(disk, to)
      .then(() => finish(disk, to))
      .catch(() => undefined);
    throw error;
  }
  await finish(disk, to);
  return result;
}

async function clear(disk: Disk, to: string): Promise<void> {
  await cleanUpFolder(disk, to);
  await removeCopy(disk, join(to, STAGED_COPY));
  await removeAll(disk, to, logFilesIn(await disk.list(to)));
}

async function finish(disk: Disk, to: string): Promise<void> {
  await disk.syncDir(to);
  await disk.remove(`${to}/${UNFINISHED}`);
  await disk.syncDir(to);
}

async function checkEmpty(disk: Disk, dir: string): Promise<void> {
  const names = contentsIn(await listIfExists(disk, dir));
  const left = isUnfinishedCopy(names) ? [UNFINISHED, STAGED_COPY, ...logFilesIn(names)] : [];
  if (!names.every((name) => left.includes(name)))
    throw new MemoirError('LogNotEmpty', `${dir} is not empty: give an empty or new folder`, { file: dir });
}
