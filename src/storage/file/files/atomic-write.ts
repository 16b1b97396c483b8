import { randomBytes } from 'node:crypto';

import { runSteps, settled, type Steps } from '../../../platform/async/steps.js';
import type { Disk, DiskFile, SyncDisk, SyncDiskFile } from '../host/disk.js';
import { hasCode } from '../host/disk.js';
import { REPLACED_SUFFIX, replacedFilesIn, TEMPORARY_SUFFIX, temporaryFilesIn } from './file-names.js';

/** Writes all the bytes, in as many calls as the disk needs. */
export async function writeAll(file: DiskFile, bytes: Uint8Array, at: number): Promise<void> {
  await runSteps(writeSteps(file, bytes, at));
}

export function* writeSteps(
  file: DiskFile | SyncDiskFile,
  bytes: Uint8Array,
  at: number,
  mayBlock = false,
): Steps<void> {
  for (let done = 0; done < bytes.length;) {
    const count = yield* settled(file.write(done === 0 ? bytes : bytes.subarray(done), at + done, mayBlock));
    if (count === 0) throw new Error('the disk wrote 0 bytes without an error');
    done += count;
  }
}

/** The bytes of a range of a file; fewer if the file ends before. */
export async function readRange(file: DiskFile, from: number, to: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(to - from);
  return bytes.subarray(0, await file.read(bytes, from));
}

/** Opens a file for reading; returns undefined if it does not exist. */
export async function openIfExists(disk: Disk, path: string): Promise<DiskFile | undefined> {
  try {
    return await disk.open(path, 'read');
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** The content of a file, or undefined if it does not exist. */
export async function readIfExists(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  const file = await openIfExists(disk, path);
  try {
    return file && (await readRange(file, 0, await file.size()));
  } finally {
    await file?.close();
  }
}

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Creates a file atomically: writes and syncs it under a temporary name, renames it, and syncs the folder. */
export async function writeAtomically(disk: Disk, dir: string, name: string, chunks: Chunks): Promise<void> {
  const temporary = await writeTemporary(disk, dir, name, chunks);
  await orRemove(disk, `${dir}/${temporary}`, () => commitTemporary(disk, dir, temporary, name));
}

/** As `writeAtomically`, for a synchronous or an asynchronous disk. */
export function* createSteps(disk: Disk | SyncDisk, dir: string, name: string, bytes: Uint8Array): Steps<void> {
  const temporary = `${dir}/${temporaryName(name)}`;
  try {
    const file = yield* settled(disk.open(temporary, 'create'));
    try {
      yield* writeSteps(file, bytes, 0);
      yield* settled(file.sync());
    } finally {
      yield* settled(file.close());
    }
    yield* settled(disk.rename(temporary, `${dir}/${name}`));
    yield* settled(disk.syncDir(dir));
  } catch (error) {
    yield* ignoringErrors(() => settled(disk.remove(temporary)));
    throw error;
  }
}

export function* ignoringErrors(act: () => Steps<unknown>): Steps<void> {
  try {
    yield* act();
  } catch {
    // Ignore the error: the caller is already handling a more important one.
  }
}

/** Writes and syncs a file under a temporary name, which it returns. Removes the file if that fails. */
export async function writeTemporary(disk: Disk, dir: string, name: string, chunks: Chunks): Promise<string> {
  const temporary = temporaryName(name);
  await orRemove(disk, `${dir}/${temporary}`, async () => {
    const file = await disk.open(`${dir}/${temporary}`, 'create');
    try {
      let at = 0;
      for await (const chunk of chunks) {
        await writeAll(file, chunk, at);
        at += chunk.length;
      }
      await file.sync();
    } finally {
      await file.close();
    }
  });
  return temporary;
}

/** A unique name: two processes, or two calls, that write the same file must not share a temporary one. */
export function temporaryName(name: string): string {
  return `${name}.${randomBytes(4).toString('hex')}${TEMPORARY_SUFFIX}`;
}

/** Removes the temporary file if `act` fails: otherwise each retry on a full disk would take more space. */
async function orRemove(disk: Disk, path: string, act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    await disk.remove(path).catch(() => undefined);
    throw error;
  }
}

/** Renames a temporary file to its final name, and syncs the folder. */
export async function commitTemporary(disk: Disk, dir: string, temporary: string, name: string): Promise<void> {
  await disk.rename(`${dir}/${temporary}`, `${dir}/${name}`);
  await disk.syncDir(dir);
}

/** Removes a file. The removal is durable only after the folder has been synced. */
export async function removeIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.remove(path);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
  }
}

/**
 * Removes the temporary files that an interrupted process left, and undoes a rename that it began on Windows. Processes
 * that wait for the lock remove their own files.
 */
export async function cleanUpFolder(disk: Disk, dir: string): Promise<void> {
  const names = await disk.list(dir);
  for (const name of replacedFilesIn(names)) {
    const path = `${dir}/${name}`;
    // On Windows, `list` includes the name even if only the replaced file exists.
    if (disk.exists?.(path) ?? names.includes(name)) await removeIfExists(disk, path + REPLACED_SUFFIX);
    else await disk.rename(path + REPLACED_SUFFIX, path);
  }
  for (const name of temporaryFilesIn(names)) await removeIfExists(disk, `${dir}/${name}`);
}
