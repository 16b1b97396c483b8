import { MemoirError } from '../../../platform/errors.js';
import type { ReadableSnapshotStore, SnapshotStore } from '../../../log/byte-log.js';
import { logFilesOf, type LogFiles } from '../recovery/log-reset.js';
import { readShutdownMarker } from '../recovery/shutdown-marker.js';
import { toMemoirError, refusedError, unreadableError } from '../files/file-errors.js';
import { listIfExists, type Disk } from '../host/disk.js';
import { snapshotName, snapshotsIn } from '../files/file-names.js';
import { readIfExists, removeIfExists, writeAtomically } from '../files/atomic-write.js';
import { removeObsolete } from '../files/obsolete-files.js';

/**
 * The suffix of snapshots that are damaged, or newer than the log after it lost entries. They are neither read nor
 * removed.
 */
const ASIDE = '.aside';

type Found = readonly (readonly [offset: number, name: string])[];

export class FileSnapshotStore implements SnapshotStore {
  readonly #disk: Disk;
  readonly #dir: string;
  /** Syncs the log before a snapshot is saved: a snapshot must not be newer than the log on disk. */
  readonly #syncLog: (offset: number) => Promise<void>;
  /** Snapshots that are no longer needed, whose files may still exist. */
  readonly #pruned = new Set<string>();

  constructor(disk: Disk, dir: string, syncLog: (offset: number) => Promise<void>) {
    this.#disk = disk;
    this.#dir = dir;
    this.#syncLog = syncLog;
  }

  async list(): Promise<readonly number[]> {
    return (await this.#kept()).map(([offset]) => offset);
  }

  async save(offset: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#syncLog(offset);
    const name = snapshotName(offset);
    this.#pruned.delete(name);
    try {
      await writeAtomically(this.#disk, this.#dir, name, chunks);
    } catch (cause) {
      throw refusedError(`cannot write ${this.#dir}/${name}`, cause);
    }
  }

  async open(offset: number): Promise<Uint8Array> {
    return readSnapshotFile(this.#disk, this.pathOf(offset), offset);
  }

  nameOf(offset: number): string {
    return snapshotName(offset);
  }

  /** The names of snapshots that are no longer needed, but may still exist. */
  get obsolete(): readonly string[] {
    return [...this.#pruned];
  }

  readonly pathOf = (offset: number): string => `${this.#dir}/${snapshotName(offset)}`;

  async prune(before: number, keep: number): Promise<void> {
    const old = (await this.#kept()).slice(keep).filter(([offset]) => offset < before);
    await this.remove(old.map(([offset]) => offset));
  }

  async sizeOf(offset: number): Promise<number> {
    const identity = await this.#disk.identity?.(this.pathOf(offset)).catch(() => undefined);
    return identity?.bytes ?? (await this.open(offset)).length;
  }

  async remove(offsets: readonly number[]): Promise<void> {
    for (const offset of offsets) this.#pruned.add(snapshotName(offset));
    try {
      const names = [...this.#pruned].toSorted();
      for (const name of await removeObsolete(this.#disk, this.#dir, names)) this.#pruned.delete(name);
    } catch (cause) {
      throw refusedError(`cannot remove old snapshots in ${this.#dir}`, cause);
    }
  }

  /** Removes the snapshots before an offset at once. */
  async deleteBefore(offset: number): Promise<void> {
    const older = (await this.#found()).filter(([of]) => of < offset);
    for (const [, name] of older) {
      await removeIfExists(this.#disk, `${this.#dir}/${name}`);
      this.#pruned.delete(name);
    }
    if (older.length > 0) await this.#disk.syncDir(this.#dir);
  }

  /** Call when the log was reset: a new snapshot can have the name of an old one. */
  reset(): void {
    this.#pruned.clear();
  }

  async dropAfter(offset: number): Promise<void> {
    await this.#renameAside((await this.#found()).filter(([of]) => of > offset));
  }

  async setAside(offset: number): Promise<void> {
    await this.#renameAside((await this.#found()).filter(([of]) => of === offset));
  }

  async #renameAside(found: Found): Promise<void> {
    try {
      for (const [, name] of found) await this.#disk.rename(`${this.#dir}/${name}`, `${this.#dir}/${name}${ASIDE}`);
      if (found.length > 0) await this.#disk.syncDir(this.#dir);
    } catch (cause) {
      throw refusedError(`cannot rename snapshots in ${this.#dir}`, cause);
    }
  }

  async #kept(): Promise<Found> {
    return (await this.#found()).filter(([, name]) => !this.#pruned.has(name));
  }

  /** Newest first. */
  async #found(): Promise<Found> {
    try {
      return snapshotsIn(await this.#disk.list(this.#dir)).toReversed();
    } catch (cause) {
      throw unreadableError(this.#dir, cause);
    }
  }
}

/** Read access for followers, while another process may write or reset the log. */
export function readableSnapshotStore(disk: Disk, dir: string): ReadableSnapshotStore {
  const found = async (): Promise<LogFiles['snapshots']> => {
    try {
      return logFilesOf(await listIfExists(disk, dir), await readShutdownMarker(disk, dir)).snapshots;
    } catch (error) {
      throw toMemoirError(error, `cannot read the snapshots in ${dir}`);
    }
  };
  return {
    list: async () => (await found()).map(([offset]) => offset).reverse(),
    pathOf: (offset) => `${dir}/${snapshotName(offset)}`,
    async open(offset) {
      const name = (await found()).find(([of]) => of === offset)?.[1] ?? snapshotName(offset);
      return readSnapshotFile(disk, `${dir}/${name}`, offset);
    },
  };
}

async function readSnapshotFile(disk: Disk, path: string, offset: number): Promise<Uint8Array> {
  const bytes = await readIfExists(disk, path).catch((cause: unknown) => {
    throw unreadableError(path, cause);
  });
  if (bytes !== undefined) return bytes;
  throw missingSnapshotError(path, offset);
}

export function missingSnapshotError(file: string, offset: number): MemoirError {
  const message = `there is no snapshot at offset ${offset}; \`list\` returns the existing ones`;
  return new MemoirError('OffsetInvalid', message, { file, offset });
}
