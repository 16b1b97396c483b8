import { MemoirError } from '../../../platform/errors.js';
import { readIfExists } from '../files/atomic-write.js';
import type { Disk } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { guardedDisk } from './fenced-disk.js';
import { inspectLock } from './previous-owner.js';
import { lockNumbers, lockPath } from './writer-lock.js';

/**
 * A substitute for the lock on a disk too full for a lock file. It cannot exclude writers. Instead, the returned disk
 * refuses renames, links and removals once another process takes the lock or sends a heartbeat.
 *
 * @throws (rejects) `LogLocked`
 */
export async function diskWithoutWriter(host: Host, dir: string): Promise<Disk> {
  const first = await newestLock(host, dir);
  await inspectLock(host, first.path);
  return guardedDisk(host.disk, async () => {
    const { path, text } = await newestLock(host, dir);
    if (path === first.path && text === first.text) return;
    throw new MemoirError('LogLocked', `a process has opened ${dir} meanwhile: stop it, and try again`, { file: path });
  });
}

async function newestLock(host: Host, dir: string): Promise<{ readonly path: string; readonly text: string }> {
  const path = lockPath(dir, (await lockNumbers(host, dir)).at(-1) ?? 0);
  return { path, text: new TextDecoder().decode(await readIfExists(host.disk, path)) };
}
