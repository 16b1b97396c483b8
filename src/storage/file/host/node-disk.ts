import { constants, writeSync } from 'node:fs';
import {
  copyFile,
  link,
  mkdir,
  open,
  readdir,
  realpath,
  rename,
  rmdir,
  statfs,
  unlink,
  type FileHandle,
} from 'node:fs/promises';
import { dirname, resolve, toNamespacedPath } from 'node:path';

import { platform } from '../../../platform/platform.js';
import { BlockingWrites } from './blocking-writes.js';
import { hasCode, type Disk, type DiskFile } from './disk.js';
import { flagsFor, folderFlags, isAt, isFolderSyncRefused, nodeSyncDisk } from './node-sync-disk.js';
import { FILE_MODE, FOLDER_MODE } from '../../../platform/runtime/private-modes.js';

/** Node rejects reads of more than 2^31 − 1 bytes. */
const READ_MAX = 2 ** 30;

export const nodeDisk: Disk = {
  blocking: nodeSyncDisk,
  async makeDir(path) {
    const first = await mkdir(path, { recursive: true, mode: FOLDER_MODE });
    if (first === undefined) return;
    // Each new folder is an entry of its parent. Windows returns `first` with the prefix `\\?\`.
    const top = toNamespacedPath(resolve(first));
    for (let made = toNamespacedPath(resolve(path)); made !== dirname(made); made = dirname(made)) {
      await nodeDisk.syncDir(dirname(made));
      if (made === top) return;
    }
  },
  list: (path) => readdir(path),
  async open(path, how, writeThrough = false) {
    const [flags, writesThrough] = flagsFor(how, writeThrough);
    return { ...fileOf(await open(path, flags, FILE_MODE)), writesThrough };
  },
  rename: (from, to) => rename(from, to),
  async link(from, to) {
    try {
      await link(from, to);
    } catch (error) {
      if (hasCode(error, 'EEXIST', 'ENOENT')) throw error;
      // exFAT and many shared folders have no hard links, and report that by various codes.
      await copyFile(from, to, constants.COPYFILE_EXCL);
    }
  },
  remove: (path) => unlink(path),
  removeEmptyDir: (path) => rmdir(path),
  async realPath(path) {
    try {
      return await realpath(path);
    } catch {
      // The folder may be created later.
      return resolve(path);
    }
  },
  // Synchronous, since the OS caches this metadata: the call takes 3 µs, against 50 µs through Node's thread pool.
  identity: (path) => new Promise((found) => found(nodeSyncDisk.identity(path))),
  exists: (path) => nodeSyncDisk.exists(path),
  async space(path) {
    // `bavail` leaves out the blocks that are reserved for root: see statfs(2).
    const { bavail, blocks, bsize } = await statfs(path);
    return { free: bavail * bsize, total: blocks * bsize };
  },
  async syncDir(path) {
    let handle: FileHandle | undefined;
    try {
      handle = await open(path, folderFlags());
      await handle.sync();
    } catch (error) {
      if (!isFolderSyncRefused(error)) throw error;
    } finally {
      await handle?.close();
    }
  },
};

function fileOf(handle: FileHandle): DiskFile {
  const writes = new BlockingWrites(platform.elapsed);
  return {
    isAt: (path) => isAt(handle.fd, path),
    size: async () => (await handle.stat()).size,
    async read(into, at) {
      let count = 0;
      while (count < into.length) {
        const length = Math.min(into.length - count, READ_MAX);
        const { bytesRead } = await handle.read(into, count, length, at + count);
        if (bytesRead === 0) break;
        count += bytesRead;
      }
      return count;
    },
    write: (bytes, at, mayBlock = false) =>
      writes.run({
        blocking: mayBlock ? () => writeSync(handle.fd, bytes, 0, bytes.length, at) : undefined,
        inPool: async () => (await handle.write(bytes, 0, bytes.length, at)).bytesWritten,
      }),
    truncate: (size) => handle.truncate(size),
    // datasync also syncs the file size; the timestamps are not needed
    sync: () => handle.datasync(),
    close: () => handle.close(),
  };
}
