// Windows has other rules for the names of open files than `Disk` promises. See the remarks on
// FILE_RENAME_INFORMATION and DeleteFile in Microsoft's documentation, and src/win/fs.c in libuv.
//
// - A rename cannot replace an open file, but an open file can be renamed. So the target first moves to
//   `<name>.replaced`. Until the new file has the name, readers find the old one there, and after a crash, the next
//   writer moves it back.
// - A removed file keeps its name until it is closed, unless libuv is 1.49 or later and the file system is NTFS. A
//   writer that was taken over would still find its lock. So a file gets a temporary name before it is removed.
// - Virus scanners and backup programs open files in a way that refuses other calls. Such calls are repeated.
// - Only a file that is open for writing can be synced.

import { runSteps, runStepsNow, settled, type Steps } from '../../../platform/async/steps.js';
import { ignoringErrors, temporaryName } from '../files/atomic-write.js';
import { isRemovedFile, REMOVED, REPLACED_SUFFIX, replacedFilesIn } from '../files/file-names.js';
import { forwardingDisk, hasCode, type Disk, type DiskFile, type FileIdentity, type SyncDisk } from './disk.js';

/** The waits before a refused call is repeated, in ms. Their sum is below the takeover timeout of the lock. */
const WAITS_MS = [1, 10, 50, 100, 250, 500, 1000, 2000];

/** libuv reports a sharing violation as `EBUSY`, and denied access, such as to an open target, as `EPERM`. */
const IN_USE = ['EBUSY', 'EPERM'];

/** Waits for a number of milliseconds, synchronously or asynchronously. */
export interface Sleep {
  later(ms: number): Promise<void>;
  now(ms: number): void;
}

/** Wraps a disk with Windows file semantics so that it meets the contract of `Disk`. */
export function windowsDisk(disk: Disk, sleep: Sleep): Disk {
  const files = new WindowsFiles(disk, (ms) => sleep.later(ms));
  return {
    ...forwardingDisk(disk),
    list: async (path) => withReplacedFiles(await disk.list(path)),
    async open(path, how, writeThrough) {
      const open = (found: string) => disk.open(found, how, writeThrough);
      const file = await runSteps(files.open(path, how, open));
      return how === 'read' ? { ...file, sync: () => syncByPath(disk, path, file) } : file;
    },
    rename: (from, to) => runSteps(files.rename(from, to)),
    remove: (path) => runSteps(files.remove(path)),
    ...(disk.identity && { identity: (path) => runSteps(identityOf(path, (found) => disk.identity!(found))) }),
    ...(disk.removeEmptyDir && {
      removeEmptyDir: (path) => runSteps(files.retry([...IN_USE, 'ENOTEMPTY'], () => disk.removeEmptyDir!(path))),
    }),
    ...(disk.blocking && { blocking: windowsSyncDisk(disk.blocking, sleep) }),
  };
}

function windowsSyncDisk(disk: SyncDisk, sleep: Sleep): SyncDisk {
  const files = new WindowsFiles(disk, (ms) => sleep.now(ms));
  return {
    ...disk,
    open: (path, how, writeThrough) =>
      runStepsNow(files.open(path, how, (found) => disk.open(found, how, writeThrough))),
    rename: (from, to) => runStepsNow(files.rename(from, to)),
    remove: (path) => runStepsNow(files.remove(path)),
    identity: (path) => runStepsNow(identityOf(path, (found) => disk.identity(found))),
    ...(disk.list && { list: (path) => withReplacedFiles(disk.list!(path)) }),
  };
}

/** The calls that need several steps, for a synchronous or an asynchronous disk. */
class WindowsFiles {
  readonly #disk: Disk | SyncDisk;
  readonly #wait: (ms: number) => Promise<void> | void;

  constructor(disk: Disk | SyncDisk, wait: (ms: number) => Promise<void> | void) {
    this.#disk = disk;
    this.#wait = wait;
  }

  open<F>(path: string, how: 'read' | 'change' | 'create', open: (path: string) => F): Steps<Awaited<F>> {
    return this.#repeat(['EBUSY'], () => (how === 'read' ? orReplaced(path, open) : settled(open(path))));
  }

  *rename(from: string, to: string): Steps<void> {
    try {
      return yield* settled(this.#disk.rename(from, to));
    } catch (error) {
      if (!hasCode(error, ...IN_USE)) throw error;
    }
    if (yield* this.#isFile(to)) return yield* this.#replace(from, to);
    yield* this.#move(from, to);
  }

  *remove(path: string): Steps<void> {
    if (isRemovedFile(path.slice(nameStart(path)))) return yield* this.#removeLeftover(path);
    // Remove this first, or the next writer would restore the file from it.
    yield* this.#discardIfExists(path + REPLACED_SUFFIX);
    yield* this.#discard(path);
  }

  retry(codes: readonly string[], call: () => Promise<void> | void): Steps<void> {
    return this.#repeat(codes, () => settled(call()));
  }

  *#replace(from: string, to: string): Steps<void> {
    const replaced = to + REPLACED_SUFFIX;
    yield* this.#discardIfExists(replaced);
    yield* this.#move(to, replaced);
    try {
      yield* this.#move(from, to);
    } catch (error) {
      yield* ignoringErrors(() => this.#move(replaced, to));
      throw error;
    }
    yield* this.#discardIfExists(replaced);
  }

  *#discardIfExists(path: string): Steps<void> {
    try {
      yield* this.#discard(path);
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
    }
  }

  *#discard(path: string): Steps<void> {
    const removed = path.slice(0, nameStart(path)) + temporaryName(REMOVED);
    yield* this.#move(path, removed);
    yield* this.retry(IN_USE, () => this.#disk.remove(removed));
  }

  *#removeLeftover(removed: string): Steps<void> {
    try {
      yield* this.retry(['EBUSY'], () => this.#disk.remove(removed));
    } catch (error) {
      // The file has been removed, and somebody still has it open.
      if (!hasCode(error, 'EPERM')) throw error;
    }
  }

  #move(from: string, to: string): Steps<void> {
    return this.retry(IN_USE, () => this.#disk.rename(from, to));
  }

  *#isFile(path: string): Steps<boolean> {
    try {
      yield* settled(this.#disk.list?.(path));
      return false;
    } catch (error) {
      if (!hasCode(error, 'ENOTDIR', 'ENOENT')) throw error;
      return hasCode(error, 'ENOTDIR');
    }
  }

  *#repeat<A>(codes: readonly string[], attempt: () => Steps<A>): Steps<A> {
    for (const ms of WAITS_MS) {
      try {
        return yield* attempt();
      } catch (error) {
        if (!hasCode(error, ...codes)) throw error;
      }
      yield* settled(this.#wait(ms));
    }
    return yield* attempt();
  }
}

/** Accesses a file that is perhaps being replaced. The new file may get the name between two attempts. */
function* orReplaced<A>(path: string, access: (path: string) => A): Steps<Awaited<A>> {
  for (const candidate of [path, path + REPLACED_SUFFIX]) {
    try {
      return yield* settled(access(candidate));
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
    }
  }
  return yield* settled(access(path));
}

/**
 * A file keeps its id until it is removed or, on FAT, moved: see BY_HANDLE_FILE_INFORMATION. Its times do not show that
 * it is a copy, since programs such as robocopy preserve them.
 */
function* identityOf(path: string, read: (path: string) => Promise<FileIdentity> | FileIdentity): Steps<FileIdentity> {
  return { ...(yield* orReplaced(path, read)), isInodeStable: true };
}

function withReplacedFiles(names: readonly string[]): readonly string[] {
  return [...new Set([...names, ...replacedFilesIn(names)])];
}

/** Syncs a read-only file by reopening it for writing. If that is not possible, it tries the read-only handle. */
async function syncByPath(disk: Disk, path: string, file: DiskFile): Promise<void> {
  const writable = await disk.open(path, 'change').catch(() => undefined);
  try {
    await (writable ?? file).sync();
  } finally {
    await writable?.close();
  }
}

function nameStart(path: string): number {
  return Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1;
}
