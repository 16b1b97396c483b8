// The catalog of stores under one root folder:
//
//   stores/<name>/       an ordinary log; the store exists as long as this folder does
//   wake/<name>.<time>   when it must wake up; 0 while it is open
//   left/<name>.<n>      it must wake up when a release after the n-th runs
//   releases/<n>         the n-th record about releases
//   deleted/<name>       the store is deleted; this file is removed after its folder
//   tombstones/<name>    a store of this name was deleted, so only an import can create it
//   imports/             copies that are not stores yet
//   replacements/<name>/ a complete import; the store counts as deleted until this folder has taken its place
//   jobs/<job>           the progress of a `forEach`
//   lock/                the lock of the one process that uses the root

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError, show } from '../../platform/errors.js';
import { FILE_MODE, FOLDER_MODE } from '../../platform/runtime/private-modes.js';
import { readIfExists, writeAtomically } from '../../storage/file/files/atomic-write.js';
import { toMemoirError } from '../../storage/file/files/file-errors.js';
import { segmentsIn } from '../../storage/file/files/file-names.js';
import { listIfExists, type Disk } from '../../storage/file/host/disk.js';
import { nodeHost } from '../../storage/file/host/node-host.js';
import { acquireWriterLock, type WriterLock } from '../../storage/file/lock/writer-lock.js';
import type { Catalog, Claim, PollRequest, PollResult, ReleaseRecords } from '../catalog.js';
import type { JobRecords } from '../fleet/fleet-types.js';
import { beingDeletedError, beingReplacedError, deletedError } from '../store-names.js';
import { FolderCopies } from './folder-copies.js';
import { toFileName } from './folder-names.js';
import { isFolder, listStores, namesIn, statIfExists, type RootFolder } from './folder-reader.js';
import { folderReleases } from './folder-releases.js';
import { removeFolder } from './remove-folder.js';
import { WakeFiles } from './wake-files.js';

export class FolderCatalog implements Catalog {
  readonly pollMs = 500;
  readonly copies: FolderCopies;
  readonly jobs: JobRecords;
  readonly releases: ReleaseRecords;
  readonly #options: RootFolder;
  readonly #disk: Disk;
  readonly #lock: WriterLock;
  readonly #wakeFiles: WakeFiles;
  /** Wake files whose "time" is a release number instead of milliseconds. */
  readonly #leftFiles: WakeFiles;
  readonly #claimed = new Set<string>();
  /** Stores left open by an unresponsive process. Their locks are taken at once: the root lock has already waited. */
  readonly #abandoned = new Set<string>();
  readonly #deleted = new Set<string>();
  readonly #queues = new Map<string, SerialQueue>();

  private constructor(options: RootFolder, disk: Disk, lock: WriterLock) {
    this.#options = options;
    this.#disk = disk;
    this.#lock = lock;
    this.#wakeFiles = new WakeFiles(this.#pathOf('wake'), disk);
    this.#leftFiles = new WakeFiles(this.#pathOf('left'), disk);
    this.releases = folderReleases(this.#pathOf('releases'), disk);
    this.jobs = folderJobs(this.#pathOf('jobs'), disk);
    this.copies = new FolderCopies({
      ...options,
      has: (name) => this.has(name),
      adopt: (name, dir, replace) => this.create(name, dir, replace),
    });
  }

  /** @throws (rejects) `LogLocked`, `LogNotEmpty`, `LogRefused` */
  static async open(options: RootFolder): Promise<FolderCatalog> {
    const { root } = options;
    const host = nodeHost();
    let lock: WriterLock | undefined;
    try {
      if (segmentsIn(await listIfExists(host.disk, root)).length > 0)
        throw new MemoirError('LogNotEmpty', `${root} is the log of one store: choose another folder, and import it`);
      for (const part of ['stores', 'wake', 'left', 'deleted', 'lock']) await host.disk.makeDir(join(root, part));
      lock = await acquireWriterLock(host, join(root, 'lock'));
      const catalog = new FolderCatalog(options, host.disk, lock);
      await catalog.#wakeFiles.load();
      await catalog.#leftFiles.load();
      await catalog.copies.removeUnfinished();
      if (lock.found.hasSilentWriter) for (const name of catalog.#wakeFiles.due(0)) catalog.#abandoned.add(name);
      for (const name of await namesIn(root, 'deleted')) catalog.#deleted.add(name);
      await catalog.#finishReplacements();
      return catalog;
    } catch (error) {
      await lock?.release().catch(() => undefined);
      throw toMemoirError(error, `cannot open the stores in ${root}`);
    }
  }

  has(name: string): Promise<boolean> {
    return this.#exclusive(name, () => this.#exists(name));
  }

  async *list(after: string): AsyncIterable<string> {
    yield* await listStores(this.#options.root, after, this.#deleted);
  }

  /** @param imported a folder that becomes the store */
  create(name: string, imported?: string, replace = false): Promise<boolean> {
    return this.#exclusive(name, async () => {
      if (this.#deleted.has(name) && !(await this.#purge(name))) throw beingDeletedError(name);
      if (await this.#exists(name)) {
        if (replace) await this.#markReplaced(name, imported!);
        return replace;
      }
      if (imported === undefined && (await this.#hasTombstone(name))) throw deletedError(name);
      if (imported === undefined) await mkdir(this.#pathOf('stores', name), FOLDER_MODE);
      else {
        await this.#wakeFiles.set(name, 0);
        await this.#disk.rename(imported, this.#pathOf('stores', name));
      }
      await this.#disk.syncDir(this.#pathOf('stores'));
      return true;
    });
  }

  claim(name: string): Promise<Claim | undefined> {
    return this.#exclusive(name, async () => {
      const exists = await this.#exists(name);
      const wakeAtBefore = this.#wakeFiles.get(name);
      await this.#wakeFiles.set(name, exists ? 0 : Infinity);
      if (!exists) return undefined;
      this.#claimed.add(name);
      const log = this.#options.logIn(this.#pathOf('stores', name), this.#abandoned.delete(name));
      const release: Claim['release'] = (wakeAt, leftBy) => this.#release(name, wakeAt, leftBy);
      return { id: name, log, isOwner: true, wakeAtBefore, isValid: () => true, release };
    });
  }

  async claimDue(name: string, time: number): Promise<Claim | undefined> {
    return this.#wakeFiles.get(name) <= time ? this.claim(name) : undefined;
  }

  markDeleted(name: string): Promise<boolean> {
    return this.#exclusive(name, async () => {
      if (await this.#hasReplacement(name)) throw beingReplacedError(name);
      if (!(await this.#exists(name))) return this.#deleted.has(name);
      await this.#markDeleted(name);
      return true;
    });
  }

  purge(name: string): Promise<boolean> {
    return this.#exclusive(name, async () => !this.#deleted.has(name) || this.#purge(name));
  }

  async leaveAll(release: number): Promise<void> {
    try {
      await this.#leftFiles.setAll(await Array.fromAsync(this.list('')), release);
    } catch (error) {
      throw toMemoirError(error, `cannot mark the stores in ${this.#options.root} for a new release`);
    }
  }

  async poll({ time, limit, release = 0 }: PollRequest): Promise<PollResult> {
    await this.#lock.assertHeld();
    for (const name of this.#leftFiles.due(release - 1).slice(0, limit)) await this.#makeDue(name);
    const due = this.#wakeFiles.due(time).filter((name) => !this.#claimed.has(name));
    return { due: due.slice(0, limit), ownerless: [], deleted: [...this.#deleted] };
  }

  async withdraw(): Promise<void> {
    // Nothing to do: only one process uses a root folder.
  }

  peer(): undefined {
    return undefined;
  }

  close(): Promise<void> {
    return this.#lock.release();
  }

  #release(name: string, wakeAt: number, leftBy: number | undefined): Promise<void> {
    return this.#exclusive(name, async () => {
      if (leftBy !== undefined) await this.#leftFiles.set(name, leftBy);
      await this.#wakeFiles.set(name, wakeAt);
    }).finally(() => this.#claimed.delete(name));
  }

  #makeDue(name: string): Promise<void> {
    return this.#exclusive(name, async () => {
      await this.#wakeFiles.set(name, 0);
      await this.#leftFiles.set(name, Infinity);
    });
  }

  async #markDeleted(name: string): Promise<void> {
    await writeFile(this.#pathOf('deleted', name), '', { mode: FILE_MODE });
    this.#deleted.add(name);
    await this.#disk.syncDir(this.#pathOf('deleted'));
  }

  /** Marks a store as replaced. The rename is the commit point; the file in `deleted` then hides the old store. */
  async #markReplaced(name: string, imported: string): Promise<void> {
    await this.#disk.makeDir(this.#pathOf('replacements'));
    await this.#disk.rename(imported, this.#pathOf('replacements', name));
    this.#deleted.add(name);
    await this.#disk.syncDir(this.#pathOf('replacements'));
    await this.#markDeleted(name);
  }

  #hasReplacement(name: string): Promise<boolean> {
    return isFolder(this.#pathOf('replacements', name));
  }

  /** Completes the replacements that a crash has interrupted. */
  async #finishReplacements(): Promise<void> {
    if (!(await isFolder(this.#pathOf('replacements')))) return;
    for (const name of await namesIn(this.#options.root, 'replacements')) {
      await this.#markDeleted(name);
      await this.#purge(name);
    }
  }

  async #purge(name: string): Promise<boolean> {
    if (this.#claimed.has(name) || this.copies.isExporting(name)) return false;
    for (const files of [this.#wakeFiles, this.#leftFiles]) await files.set(name, Infinity);
    const isReplaced = await this.#hasReplacement(name);
    await this.#remove('stores', name);
    // The data have made room on a full disk, and the file in `deleted` stays until the tombstone is durable.
    if (!isReplaced) await this.#addTombstone(name);
    await this.#remove('deleted', name);
    if (isReplaced) await this.#installReplacement(name);
    else this.#deleted.delete(name);
    return true;
  }

  async #remove(part: string, name: string): Promise<void> {
    await removeFolder(this.#pathOf(part, name));
    await this.#disk.syncDir(this.#pathOf(part));
  }

  async #addTombstone(name: string): Promise<void> {
    await this.#disk.makeDir(this.#pathOf('tombstones'));
    await writeFile(this.#pathOf('tombstones', name), '', { mode: FILE_MODE });
    await this.#disk.syncDir(this.#pathOf('tombstones'));
  }

  async #hasTombstone(name: string): Promise<boolean> {
    return (await statIfExists(this.#pathOf('tombstones', name))) !== undefined;
  }

  async #installReplacement(name: string): Promise<void> {
    await this.#wakeFiles.set(name, 0);
    await this.#disk.rename(this.#pathOf('replacements', name), this.#pathOf('stores', name));
    // Clear the mark before anything else can fail, or another purge would remove the new store.
    this.#deleted.delete(name);
    for (const part of ['stores', 'replacements']) await this.#disk.syncDir(this.#pathOf(part));
  }

  async #exists(name: string): Promise<boolean> {
    return !this.#deleted.has(name) && isFolder(this.#pathOf('stores', name));
  }

  /** Serializes the operations on one store name, and runs them only while this process holds the root's lock. */
  async #exclusive<A>(name: string, work: () => Promise<A>): Promise<A> {
    const queue = this.#queues.getOrInsertComputed(name, () => new SerialQueue());
    try {
      return await queue.run(async () => {
        if (!this.#lock.isFresh(this.#disk)) await this.#lock.assertHeld();
        return work();
      });
    } catch (error) {
      throw toMemoirError(error, `cannot access the store ${show(name)} in ${this.#options.root}`);
    } finally {
      if (queue.size === 0 && this.#queues.get(name) === queue) this.#queues.delete(name);
    }
  }

  #pathOf(part: string, name = ''): string {
    return join(this.#options.root, part, toFileName(name));
  }
}

/** Keeps the progress of each job in a file. */
function folderJobs(dir: string, disk: Disk): JobRecords {
  return {
    async load(job) {
      try {
        const bytes = await readIfExists(disk, join(dir, toFileName(job)));
        return bytes && new TextDecoder().decode(bytes);
      } catch (error) {
        throw toMemoirError(error, `cannot read the progress of a job in ${dir}`);
      }
    },
    async save(job, text) {
      try {
        await disk.makeDir(dir);
        await writeAtomically(disk, dir, toFileName(job), [Buffer.from(text)]);
      } catch (error) {
        throw toMemoirError(error, `cannot save the progress of a job in ${dir}`);
      }
    },
  };
}
