import {
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  renameSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs';

import { hasCode, type SyncDisk, type SyncDiskFile } from './disk.js';
import { FILE_MODE } from '../../../platform/runtime/private-modes.js';

const FLAGS = { read: 'r', change: 'r+', create: 'w+' } as const;

/** The flags for opening a file, and whether it then writes through. */
export function flagsFor(how: keyof typeof FLAGS, writeThrough: boolean): readonly [string | number, boolean] {
  // On Linux, O_DSYNC does the same as `fdatasync` after each write: see open(2). On macOS, the bytes may stay in the
  // cache of the disk.
  const writesThrough = writeThrough && how === 'change' && process.platform === 'linux';
  return [writesThrough ? constants.O_RDWR | constants.O_DSYNC : FLAGS[how], writesThrough];
}

/** The flags for opening a folder to sync it. FlushFileBuffers needs write access, which POSIX refuses for folders. */
export function folderFlags(): string {
  return process.platform === 'win32' ? 'r+' : 'r';
}

/**
 * True if Windows has merely declined to sync a folder, as it does without write access and on file systems other than
 * NTFS. For NTFS, see "Server Requests Flushing Cached Data" in Microsoft's [MS-FSA].
 */
export function isFolderSyncRefused(error: unknown): boolean {
  return process.platform === 'win32' && !hasCode(error, 'EIO', 'ENOSPC');
}

export const nodeSyncDisk: SyncDisk = {
  open(path, how, writeThrough = false) {
    const [flags, writesThrough] = flagsFor(how, writeThrough);
    return { ...fileOf(openSync(path, flags, FILE_MODE)), writesThrough };
  },
  rename: (from, to) => renameSync(from, to),
  remove: (path) => unlinkSync(path),
  syncDir(path) {
    let file: number | undefined;
    try {
      file = openSync(path, folderFlags());
      fsyncSync(file);
    } catch (error) {
      if (!isFolderSyncRefused(error)) throw error;
    } finally {
      if (file !== undefined) closeSync(file);
    }
  },
  identity(path) {
    const { size, ino, birthtimeMs, ctimeMs } = statSync(path, { bigint: true });
    return { bytes: Number(size), inode: String(ino), bornAt: Number(birthtimeMs), changedAt: Number(ctimeMs) };
  },
  exists: (path) => existsSync(path),
  list: (path) => readdirSync(path),
};

/** Whether an open file is found at a path. On Linux, /proc has its path, or says that it was removed: see proc(5). */
export function isAt(file: number, path: string): boolean {
  if (process.platform !== 'linux') return false;
  try {
    return readlinkSync(`/proc/self/fd/${file}`) === path;
  } catch {
    return false;
  }
}

function fileOf(file: number): SyncDiskFile {
  return {
    isAt: (path) => isAt(file, path),
    size: () => fstatSync(file).size,
    read(into, at) {
      let count = 0;
      while (count < into.length) {
        const bytes = readSync(file, into, count, into.length - count, at + count);
        if (bytes === 0) break;
        count += bytes;
      }
      return count;
    },
    write: (bytes, at) => writeSync(file, bytes, 0, bytes.length, at),
    truncate: (size) => ftruncateSync(file, size),
    sync: () => fdatasyncSync(file),
    close: () => closeSync(file),
  };
}
