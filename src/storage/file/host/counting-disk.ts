import { forwardingDisk, type Disk, type DiskFile, type SyncDisk, type SyncDiskFile } from './disk.js';

/** A disk that reports the number of bytes of each read. */
export function countingDisk(disk: Disk, onRead: (bytes: number) => void): Disk {
  return {
    ...forwardingDisk(disk),
    open: async (path, ...how) => countingFile(await disk.open(path, ...how), onRead),
    ...(disk.blocking && { blocking: countingSyncDisk(disk.blocking, onRead) }),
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

function countingSyncDisk(disk: SyncDisk, onRead: (bytes: number) => void): SyncDisk {
  return { ...disk, open: (path, ...how) => countingSyncFile(disk.open(path, ...how), onRead) };
}

function countingSyncFile(file: SyncDiskFile, onRead: (bytes: number) => void): SyncDiskFile {
  return {
    ...file,
    read(into, at) {
      const count = file.read(into, at);
      onRead(count);
      return count;
    },
  };
}
