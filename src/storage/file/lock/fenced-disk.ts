import { forwardingDisk, type Disk, type SyncDisk } from '../host/disk.js';
import type { WriterLock } from './writer-lock.js';

/** How appends reach the files: synchronously or asynchronously. */
export interface Access {
  readonly disk: Disk | SyncDisk;
  readonly assertHeld: () => void | Promise<void>;
}

export function accessTo(disk: Disk, lock: WriterLock): Access {
  return { disk, assertHeld: () => (lock.isFresh(disk) ? undefined : lock.assertHeld()) };
}

export function syncAccessTo(disk: SyncDisk, lock: WriterLock): Access {
  return { disk, assertHeld: () => (lock.isFresh(disk) ? undefined : lock.assertHeldNow(disk)) };
}

/**
 * Wraps a disk so that it renames, links and removes files only while the lock is held. A writer that lost the lock
 * during a pause thus cannot replace or remove the new writer's files.
 */
export function fencedDisk(disk: Disk, lock: WriterLock): Disk {
  return {
    ...guardedDisk(disk, () => lock.assertHeld()),
    ...(disk.blocking && { blocking: fencedSyncDisk(disk.blocking, lock) }),
  };
}

/** Wraps a disk so that it runs `check` before each asynchronous rename, link or removal. */
export function guardedDisk(disk: Disk, check: () => Promise<void>): Disk {
  const fenced = async (change: () => Promise<void>): Promise<void> => {
    await check();
    await change();
  };
  return {
    ...forwardingDisk(disk),
    rename: (from, to) => fenced(() => disk.rename(from, to)),
    link: (from, to) => fenced(() => disk.link(from, to)),
    remove: (path) => fenced(() => disk.remove(path)),
    ...(disk.removeEmptyDir && { removeEmptyDir: (path) => fenced(() => disk.removeEmptyDir!(path)) }),
  };
}

function fencedSyncDisk(disk: SyncDisk, lock: WriterLock): SyncDisk {
  return {
    ...disk,
    rename(from, to) {
      lock.assertHeldNow(disk);
      disk.rename(from, to);
    },
    remove(path) {
      lock.assertHeldNow(disk);
      disk.remove(path);
    },
  };
}
