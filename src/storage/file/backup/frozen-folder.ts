import type { FrozenLog } from './copy-contents.js';
import { followFileLog } from '../file-log-follower.js';
import { openIfExists } from '../files/atomic-write.js';
import { floorsIn, indexName, NODE_MARK, segmentsIn, SHUTDOWN_MARKER } from '../files/file-names.js';
import { filePositionStore } from '../files/file-position-store.js';
import { hasCode, type Disk, type DiskFile } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { readVerdict } from '../upgrade/agreement-file.js';
import { readDeletions } from '../node/node-mark.js';
import { logFilesOf } from '../recovery/log-reset.js';
import { readShutdownMarker } from '../recovery/shutdown-marker.js';
import { missingBatches, missingFiles } from './backup-manifest.js';
import { readCompletedBackup, type BackupRecord } from './backup-record.js';
import { contentsFolder, contentsId } from './contents-id.js';
import { retryReading } from './retry-reading.js';
import { readSetReleases } from './set-releases.js';
import { causeOfDamage, checkComplete } from './source-damage.js';

/**
 * Reads a folder as it is now. All files are opened first: an open file stays readable when the writer removes or
 * replaces it.
 *
 * @param first the first offset that the caller needs. If given, indexed entries are verified only when read.
 * @throws (rejects) `Damaged`, `FormatUnknown`, `LogRefused`
 */
export async function withFrozenFolder<A>(
  host: Host,
  path: string,
  use: (from: FrozenLog) => Promise<A>,
  first?: number,
): Promise<A> {
  const { disk } = host;
  const root = (await disk.realPath?.(path)) ?? path;
  return retryReading(host, path, async () => {
    const dir = await contentsFolder(disk, root);
    // Positions are read before the entries, so that no consumer is ahead of the copied log.
    const positions = await filePositionStore(disk, dir).load();
    const deletions = await readDeletions(disk, dir);
    const files = new PinnedFiles(disk, dir);
    try {
      if ((await files.openAll(first)) && dir === (await contentsFolder(disk, root))) {
        const { record, missing } = files;
        checkComplete(path, missing);
        const log = await followFileLog({ ...host, disk: files.asDisk() }, dir);
        checkComplete(path, missingBatches(log.head, record?.manifest));
        const isOfNode = (await disk.list(dir)).includes(NODE_MARK);
        const releases = await readSetReleases(disk, dir);
        const verdict = await readVerdict(disk, dir);
        return { value: await use({ log, positions, record, deletions, isOfNode, releases, ...verdict }) };
      }
    } catch (error) {
      throw await causeOfDamage(host, dir, error);
    } finally {
      await files.close();
    }
    return undefined;
  });
}

class PinnedFiles {
  /** If the folder is a backup: its record, and the files that it lacks. */
  record: BackupRecord | undefined;
  missing: readonly string[] = [];
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #byName = new Map<string, DiskFile>();

  constructor(disk: Disk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  /** Returns false if files were removed or replaced meanwhile. */
  async openAll(first: number | undefined): Promise<boolean> {
    const disk = this.#disk;
    const dir = this.#dir;
    try {
      const contents = await contentsId(disk, dir);
      this.record = await readCompletedBackup(disk, dir);
      this.missing = await missingFiles(disk, dir, this.record?.manifest);
      await this.#openIfExists(SHUTDOWN_MARKER);
      for (const [, name] of floorsIn(await disk.list(dir))) await this.#openIfExists(name);
      // List snapshots before segments, so that the listed segments reach every listed snapshot.
      const { snapshots } = logFilesOf(await disk.list(dir), await readShutdownMarker(this.asDisk(), dir));
      const all = segmentsIn(await disk.list(dir));
      const segments = all.filter((_, i) => (all[i + 1]?.[0] ?? Infinity) > (first ?? 0));
      if (first !== undefined) for (const [base] of segments) await this.#openIfExists(indexName(base, false));
      for (const [, name] of [...snapshots, ...segments])
        this.#byName.set(name, await disk.open(`${dir}/${name}`, 'read'));
      return contents !== undefined && contents === (await contentsId(disk, dir));
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return false;
      throw error;
    }
  }

  async #openIfExists(name: string): Promise<void> {
    const file = await openIfExists(this.#disk, `${this.#dir}/${name}`);
    if (file !== undefined) this.#byName.set(name, file);
  }

  /** A `Disk` that shows only the pinned files in the folder. */
  asDisk(): Disk {
    const open = (path: string): Promise<DiskFile> => {
      const file = this.#byName.get(path.slice(this.#dir.length + 1));
      if (file === undefined) return Promise.reject(Object.assign(new Error(`no file ${path}`), { code: 'ENOENT' }));
      return Promise.resolve({ ...file, close: () => Promise.resolve() });
    };
    return {
      ...this.#disk,
      open,
      syncDir: (path) => this.#disk.syncDir(path),
      list: () => Promise.resolve([...this.#byName.keys()]),
    };
  }

  async close(): Promise<void> {
    for (const file of this.#byName.values()) await file.close();
  }
}
