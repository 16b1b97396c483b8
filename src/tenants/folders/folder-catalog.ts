// The catalog of stores under one root folder:
//
//   stores/<name>/       an ordinary log; the store exists as long as this folder does
//   wake/<name>.<time>   when it must wake up; 0 while it is open
//   deleted/<name>       the store is deleted; this file is removed after its folder
//   imports/             copies that are not stores yet
//   jobs/<job>           the progress of a `forEach`
//   lock/                the lock of the one process that uses the root

import { mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { FileLogPlan } from '../../log/file/file-log.js';
import { toMemoirError } from '../../log/file/files/file-errors.js';
import { segmentsIn } from '../../log/file/files/file-names.js';
import { hasCode, listIfExists, type Disk } from '../../log/file/host/disk.js';
import { nodeHost } from '../../log/file/host/node-host.js';
import { acquireWriterLock, type WriterLock } from '../../log/file/lock/writer-lock.js';
import { MemoirError, show } from '../../platform/errors.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import type { Catalog, Claim, PollRequest, PollResult } from '../catalog.js';
import type { JobRecords } from '../fleet/fleet-types.js';
import { beingDeletedError } from '../store-names.js';
import { FolderCopies } from './folder-copies.js';
import { folderJobs } from './folder-jobs.js';
import { fromFileName, toFileName } from './folder-names.js';
import { removeFolder } from './remove-folder.js';
import { WakeFiles } from './wake-files.js';

export interface FolderCatalogOptions {
  readonly root: string;
  readonly logIn: (dir: string, takeOver?: boolean) => FileLogPlan;
}

export class FolderCatalog implements Catalog {
  readonly pollMs = 500;
  readonly copies: FolderCopies;
  readonly jobs: JobRecords;
  readonly #options: FolderCatalogOptions;
  readonly #disk: Disk;
  readonly #lock: WriterLock;
  readonly #wakeFiles: WakeFiles;
  readonly #claimed = new Set<string>();
  /** Stores that a process left open before it fell silent. The root's lock has waited for it, so theirs need not. */
  readonly #abandoned = new Set<string>();
  readonly #deleted = new Set<string>();
  readonly #queues = new Map<string, SerialQueue>();

  private constructor(options: FolderCatalogOptions, disk: Disk, lock: WriterLock) {
    this.#options = options;
    this.#disk = disk;
    this.#lock = lock;
    this.#wakeFiles = new WakeFiles(this.#pathOf('wake'), disk);
    this.jobs = folderJobs(this.#pathOf('jobs'), disk);
    this.copies = new FolderCopies({
      ...options,
      has: (name) => this.has(name),
      adopt: (name, dir) => this.create(name, dir),
    });
  }

  /** @throws (rejects) `LogLocked`, `LogNotEmpty`, `LogRefused` */
  static async open(options: FolderCatalogOptions): Promise<FolderCatalog> {
    const { root } = options;
    const host = nodeHost();
    let lock: WriterLock | undefined;
    try {
      if (segmentsIn(await listIfExists(host.disk, root)).length > 0)
        throw new MemoirError('LogNotEmpty', `${root} is the log of one store: choose another folder, and import it`);
      for (const part of ['stores', 'wake', 'deleted', 'lock']) await host.disk.makeDir(join(root, part));
      lock = await acquireWriterLock(host, join(root, 'lock'));
      const catalog = new FolderCatalog(options, host.disk, lock);
      await catalog.#wakeFiles.load();
      await catalog.copies.removeUnfinished();
      if (lock.found.hasSilentWriter) for (const name of catalog.#wakeFiles.due(0)) catalog.#abandoned.add(name);
      for (const name of await catalog.#namesIn('deleted')) catalog.#deleted.add(name);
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
    const names = (await this.#namesIn('stores')).map((name) => Buffer.from(name));
    const start = Buffer.from(after);
    const sorted = names.filter((name) => name.compare(start) > 0).sort((a, b) => a.compare(b));
    yield* sorted.map(String).filter((name) => !this.#deleted.has(name));
  }

  /** @param imported a folder that becomes the store */
  create(name: string, imported?: string): Promise<boolean> {
    return this.#exclusive(name, async () => {
      if (this.#deleted.has(name) && !(await this.#purge(name))) throw beingDeletedError(name);
      if (await this.#exists(name)) return false;
      if (imported === undefined) await mkdir(this.#pathOf('stores', name));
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
      await this.#wakeFiles.set(name, exists ? 0 : Infinity);
      if (!exists) return undefined;
      this.#claimed.add(name);
      const log = this.#options.logIn(this.#pathOf('stores', name), this.#abandoned.delete(name));
      return { id: name, log, isOwner: true, isValid: () => true, release: (at) => this.#release(name, at) };
    });
  }

  async claimDue(name: string, time: number): Promise<Claim | undefined> {
    return this.#wakeFiles.get(name) <= time ? this.claim(name) : undefined;
  }

  markDeleted(name: string): Promise<boolean> {
    return this.#exclusive(name, async () => {
      if (!(await this.#exists(name))) return this.#deleted.has(name);
      await writeFile(this.#pathOf('deleted', name), '');
      this.#deleted.add(name);
      await this.#disk.syncDir(this.#pathOf('deleted'));
      return true;
    });
  }

  purge(name: string): Promise<boolean> {
    return this.#exclusive(name, async () => !this.#deleted.has(name) || this.#purge(name));
  }

  async poll({ time, limit }: PollRequest): Promise<PollResult> {
    await this.#lock.assertHeld();
    const due = this.#wakeFiles.due(time).filter((name) => !this.#claimed.has(name));
    return { due: due.slice(0, limit), ownerless: [], deleted: [...this.#deleted] };
  }

  async withdraw(): Promise<void> {
    // There are no other processes.
  }

  peer(): undefined {
    return undefined;
  }

  close(): Promise<void> {
    return this.#lock.release();
  }

  #release(name: string, wakeAt: number): Promise<void> {
    return this.#exclusive(name, () => this.#wakeFiles.set(name, wakeAt)).finally(() => this.#claimed.delete(name));
  }

  async #purge(name: string): Promise<boolean> {
    if (this.#claimed.has(name) || this.copies.isExporting(name)) return false;
    await this.#wakeFiles.set(name, Infinity);
    for (const part of ['stores', 'deleted']) {
      await removeFolder(this.#pathOf(part, name));
      await this.#disk.syncDir(this.#pathOf(part));
    }
    this.#deleted.delete(name);
    return true;
  }

  async #exists(name: string): Promise<boolean> {
    try {
      return !this.#deleted.has(name) && (await stat(this.#pathOf('stores', name))).isDirectory();
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return false;
      throw error;
    }
  }

  /** Runs the work on one name in order, and only while this process has the root. */
  async #exclusive<A>(name: string, work: () => Promise<A>): Promise<A> {
    const queue = getOrInsert(this.#queues, name, () => new SerialQueue());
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

  async #namesIn(part: string): Promise<readonly string[]> {
    return (await readdir(this.#pathOf(part))).flatMap((fileName) => fromFileName(fileName) ?? []);
  }

  #pathOf(part: string, name = ''): string {
    return join(this.#options.root, part, toFileName(name));
  }
}
