/**
 * The file operations that the file log needs: few, so that tests can simulate them and inject failures.
 *
 * Bytes are durable once `sync` of their file has resolved. Names of created, renamed, linked or removed files are
 * durable once `syncDir` of their folder has. Before that, a crash may undo any part of them. Failed calls reject with
 * an error that has Node's `code`: `ENOENT`, `EEXIST`, `ENOSPC`, `EIO`.
 *
 * Other users must have no access to new folders and files.
 */
export interface Disk {
  /** Creates a folder and its parents, durably. Does nothing if it exists. */
  makeDir(path: string): Promise<void>;
  /** The names in a folder, in any order. */
  list(path: string): Promise<readonly string[]>;
  /**
   * Opens an existing file to `read` or `change` it, or creates one, replacing any existing content.
   *
   * @param writeThrough asks for a file that `writesThrough`; a disk may ignore it
   */
  open(path: string, how: 'read' | 'change' | 'create', writeThrough?: boolean): Promise<DiskFile>;
  /** Renames a file, atomically replacing any file with the new name. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Gives a file a second name, or copies it if the file system has no hard links. Rejects with `EEXIST` if that name
   * is taken.
   */
  link(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  syncDir(path: string): Promise<void>;
  removeEmptyDir?(path: string): Promise<void>;
  /** The absolute path of a folder, with symbolic links resolved. */
  realPath?(path: string): Promise<string>;
  /** Returns metadata that distinguishes a file from a replacement. Rejects with `ENOENT` if there is no file. */
  identity?(path: string): Promise<FileIdentity>;
  /** Whether a file exists; false if that is unknown. Returns no promise, because each append calls it. */
  exists?(path: string): boolean;
  /** The space that is available to this process, and the total space, of a folder's file system, in bytes. */
  space?(path: string): Promise<{ readonly free: number; readonly total: number }>;
  /** Synchronous access to the same files: for `sync: true`, and to read old batches synchronously. */
  readonly blocking?: SyncDisk;
}

/** Synchronous versions of some operations of `Disk`, with the same errors. */
export interface SyncDisk {
  open(path: string, how: 'read' | 'change' | 'create', writeThrough?: boolean): SyncDiskFile;
  rename(from: string, to: string): void;
  remove(path: string): void;
  syncDir(path: string): void;
  identity(path: string): FileIdentity;
  exists(path: string): boolean;
  /** Without it, synchronous reads of old states find no checkpoints. */
  list?(path: string): readonly string[];
}

/** A synchronous `DiskFile`. */
export interface SyncDiskFile {
  readonly writesThrough?: boolean;
  isAt?(path: string): boolean;
  size(): number;
  read(into: Uint8Array, at: number): number;
  write(bytes: Uint8Array, at: number): number;
  truncate(size: number): void;
  sync(): void;
  close(): void;
}

export interface FileIdentity {
  /** The size of the file. */
  readonly bytes: number;
  /** Unique in its file system until the file is removed. Some file systems, such as exFAT, may change it. */
  readonly inode: string;
  /** True if a file's inode never changes, so that a different inode proves that the file is a copy. */
  readonly isInodeStable?: boolean;
  /** When it was created, in ms since 1970. Where that is not recorded, 0 or `changedAt`. */
  readonly bornAt: number;
  /** When its content or name last changed, in ms since 1970, by the clock of the file system. */
  readonly changedAt: number;
}

/** An open file of a `Disk`. */
export interface DiskFile {
  /** True if written bytes are durable once `write` has resolved, so that `sync` is not needed. */
  readonly writesThrough?: boolean;
  /**
   * Whether the file is still found at this path; false if the system does not tell. Reading its `identity` instead
   * makes the next sync slower: Linux then notes the exact time of the next write, and has to store it. See
   * https://docs.kernel.org/filesystems/multigrain-ts.html
   */
  isAt?(path: string): boolean;
  size(): Promise<number>;
  /** Fills `into` with the bytes from position `at`; returns how many were read. */
  read(into: Uint8Array, at: number): Promise<number>;
  /**
   * Writes at position `at`; returns how many bytes were written, which may be fewer than given.
   *
   * @param mayBlock allows a synchronous write, if that is faster; a disk may ignore it
   */
  write(bytes: Uint8Array, at: number, mayBlock?: boolean): Promise<number>;
  truncate(size: number): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** The names in a folder, or none if the writer has not created it yet. */
export async function listIfExists(disk: Disk, dir: string): Promise<readonly string[]> {
  try {
    return await disk.list(dir);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return [];
    throw error;
  }
}

/** A plain object with the methods of a disk, for a wrapper to spread and override. */
export function forwardingDisk(disk: Disk): Disk {
  return {
    makeDir: (path) => disk.makeDir(path),
    list: (path) => disk.list(path),
    open: (path, ...how) => disk.open(path, ...how),
    rename: (from, to) => disk.rename(from, to),
    link: (from, to) => disk.link(from, to),
    remove: (path) => disk.remove(path),
    syncDir: (path) => disk.syncDir(path),
    ...(disk.removeEmptyDir && { removeEmptyDir: (path) => disk.removeEmptyDir!(path) }),
    ...(disk.realPath && { realPath: (path) => disk.realPath!(path) }),
    ...(disk.identity && { identity: (path) => disk.identity!(path) }),
    ...(disk.exists && { exists: (path) => disk.exists!(path) }),
    ...(disk.space && { space: (path) => disk.space!(path) }),
    ...(disk.blocking && { blocking: disk.blocking }),
  };
}

/** True if the error has one of these values as its `code`. */
export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return codes.some((code) => (error as { readonly code?: unknown } | null)?.code === code);
}

/** Error codes with which Windows and read-only file systems refuse to sync a file opened for reading. */
const SYNC_REFUSED = ['EPERM', 'EACCES', 'EROFS', 'EINVAL', 'EBADF', 'ENOTSUP'];

export async function syncIfAllowed(sync: () => Promise<void>): Promise<void> {
  try {
    await sync();
  } catch (error) {
    if (!hasCode(error, ...SYNC_REFUSED)) throw error;
  }
}
