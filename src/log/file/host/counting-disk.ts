import type { Disk, DiskFile } from './disk.js';

/** A disk that reports the number of bytes of each read. */
export function countingDisk(disk: Disk, onRead: (bytes: number) => void): Disk {
  return {
    makeDir: (path) => disk.makeDir(path),
    list: (path) => disk.list(path),
    open: async (path, ...how) => countingFile(await disk.open(path, ...how), onRead),
    rename: (from, to) => disk.rename(from, to),
    link: (from, to) => disk.link(from, to),
    remove: (path) => disk.remove(path),
    syncDir: (path) => disk.syncDir(path),
    ...(disk.removeEmptyDir && { removeEmptyDir: (path) => disk.removeEmptyDir!(path) }),
    ...(disk.realPath && { realPath: (path) => disk.realPath!(path) }),
    ...(disk.blocking && { blocking: disk.blocking }),
    ...(disk.identity && { identity: (path) => disk.identity!(path) }),
    ...(disk.exists && { exists: (path) => disk.exists!(path) }),
    ...(disk.space && { space: (path: string) => disk.space!(path) }),
  };
}

function countingFile(file: DiskFile, onRead: (bytes: number) => void): DiskFile {
  return {
    ...(file.writesThrough !== undefined && { writesThrough: file.writesThrough }),
    ...(file.isAt && { isAt: (path) => file.isAt!(path) }),
    size: () => file.size(),
    async read(into, at) {
      const count = await file.read(into, at);
      onRead(count);
      return count;
    },
    write: (bytes, at, mayBlock) => file.write(bytes, at, mayBlock),
    truncate: (size) => file.truncate(size),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}
