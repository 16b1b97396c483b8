import type { Disk, DiskFile } from '../../../src/entries/log-file.js';
import type { FileIdentity, SyncDisk, SyncDiskFile } from '../../../src/storage/file/host/disk.js';
import { bytesAfterCrash, newInode, sizeOf, write, type Inode } from './simulated-inode.js';
import { denied, WindowsRules } from './windows-rules.js';

// A disk in memory that loses unsynced data in a crash, and fails at given calls. It behaves like Linux: written bytes
// are visible at once, and durable when their file is synced; names are durable when their folder is synced; after a
// failed sync, the unsynced bytes stay visible, but are never written (see data_sync_retry in the PostgreSQL
// documentation). As a disk of Windows, it also refuses what `WindowsRules` says.

export const SYSTEMS = ['linux', 'windows'] as const;
export type System = (typeof SYSTEMS)[number];

/**
 * A fault of one call: the machine crashes, the call fails with an error, a write is partial, or a read returns a wrong
 * bit.
 */
export type DiskFault = 'crash' | 'EBUSY' | 'EIO' | 'ENODATA' | 'ENOSPC' | 'short' | 'flip';

/** Returns the fault of a call, given its number from 0, its method and its path. */
export type FaultPlan = (call: number, name: string, path: string) => DiskFault | undefined;

/** Thrown by all calls after a crash. */
export class MachineDown extends Error {}

/** An unsynced change of a directory entry. */
interface DirectoryChange {
  readonly path: string;
  /** Undefined if the name was removed. */
  readonly inode: Inode | undefined;
  /** The previous name of a renamed file or folder. */
  readonly from?: string;
  readonly isFolder?: boolean;
}

/** How much unsynced data remains after a crash. */
export interface Survival {
  /** The number of unsynced directory changes, in order. */
  readonly names: number;
  /** The number of unsynced bytes of each file, in the order in which they were written. */
  readonly bytes: number;
  /** Of each write that begins within a file, the sectors that are lost anyway: a bit for each, lowest first. */
  readonly lostSectors?: number;
}

/** Time between the creation of two files, in ms. */
const CREATED_EVERY_MS = 3_600_000;

export class SimulatedDisk implements Disk {
  readonly #durable = new Map<string, Inode>();
  readonly #visible = new Map<string, Inode>();
  #directoryChanges: DirectoryChange[] = [];
  #isDown = false;
  /** Whether a failed sync has lost writes. */
  hasLostWrites = false;
  /** The method and file name of each call. */
  readonly calls: string[] = [];
  faults: FaultPlan = () => undefined;
  readonly system: System;
  readonly windows: WindowsRules | undefined;

  constructor(system: System = 'linux') {
    this.system = system;
    if (system === 'windows') this.windows = new WindowsRules((path) => this.#setEntry(path, undefined));
  }

  plant(path: string, bytes: Uint8Array): void {
    this.replaceFile(path, bytes);
  }

  /** The number of unsynced directory changes, and the largest number of unsynced bytes in a file. */
  get unsynced(): Survival {
    const bytes = [...this.#inodes()].map((inode) => inode.unsynced.reduce((sum, one) => sum + sizeOf(one), 0));
    return { names: this.#directoryChanges.length, bytes: Math.max(0, ...bytes) };
  }

  /** A new disk with the content after a crash: all synced data, and the given part of the rest. */
  afterCrash(survival: Survival): SimulatedDisk {
    const names = new Map(this.#durable);
    for (const change of this.#directoryChanges.slice(0, survival.names)) applyDirectoryChange(names, change);
    return diskOf(this.system, names, (inode) =>
      newInode(bytesAfterCrash(inode, survival.bytes, survival.lostSectors).slice(), inode.id),
    );
  }

  /** This disk, without faults, after only the process was killed: all written data remains. */
  afterKill(): SimulatedDisk {
    this.#isDown = false;
    this.windows?.closeAll();
    this.faults = () => undefined;
    return this;
  }

  get isDown(): boolean {
    return this.#isDown;
  }

  bytesOf(path: string): Uint8Array {
    return this.#inode(path).visible;
  }

  get paths(): readonly string[] {
    return [...this.#visible.keys()].sort();
  }

  /** Creates or replaces a file, durably. */
  replaceFile(path: string, bytes: Uint8Array): void {
    this.addFile(path, newInode(bytes, this.#visible.get(path)?.id));
  }

  addFile(path: string, inode: Inode): void {
    this.#durable.set(path, inode);
    this.#visible.set(path, inode);
  }

  /** A new disk with the visible content, all of it durable. */
  copy(): SimulatedDisk {
    return diskOf(this.system, this.#visible, (inode) => newInode(inode.visible.slice(), inode.id));
  }

  /** The same disk without promises. */
  readonly blocking: SyncDisk = {
    open: (path, how, writeThrough) => this.#open(path, how, writeThrough),
    rename: (from, to) => this.#rename(from, to),
    remove: (path) => this.#remove(path),
    identity: (path) => this.#identity(path),
    exists: (path) => this.exists(path),
    list: (path) => this.#list(path),
    syncDir: (path) => this.#syncDir(path),
  };

  async makeDir(path: string): Promise<void> {
    await Promise.resolve();
    this.#call('makeDir', path);
  }

  async list(path: string): Promise<readonly string[]> {
    await Promise.resolve();
    return this.#list(path);
  }

  #list(path: string): readonly string[] {
    this.#call('list', path);
    if (this.#visible.has(path)) throw failure('ENOTDIR', path);
    const within = this.paths.filter((name) => name.startsWith(`${path}/`)).map((name) => name.slice(path.length + 1));
    return [...new Set(within.map((name) => name.split('/')[0]!))];
  }

  async open(path: string, how: 'read' | 'change' | 'create', writeThrough = false): Promise<DiskFile> {
    await Promise.resolve();
    return withPromises(this.#open(path, how, writeThrough));
  }

  async rename(from: string, to: string): Promise<void> {
    await Promise.resolve();
    this.#rename(from, to);
  }

  async link(from: string, to: string): Promise<void> {
    await Promise.resolve();
    this.#call('link', to);
    for (const path of [from, to]) this.windows?.access(path);
    if (this.#visible.has(to)) throw failure('EEXIST', to);
    this.#setEntry(to, this.#inode(from));
  }

  async remove(path: string): Promise<void> {
    await Promise.resolve();
    this.#remove(path);
  }

  async identity(path: string): Promise<FileIdentity> {
    await Promise.resolve();
    return this.#identity(path);
  }

  exists(path: string): boolean {
    return !this.#isDown && this.#visible.has(path) && this.windows?.isDeletePending(path) !== true;
  }

  async syncDir(path: string): Promise<void> {
    await Promise.resolve();
    this.#syncDir(path);
  }

  #open(path: string, how: 'read' | 'change' | 'create', writeThrough = false): SyncDiskFile {
    this.#call('open', path);
    this.windows?.access(path);
    if (how === 'create') this.#setEntry(path, newInode(new Uint8Array(0)));
    const file = this.#file(path, this.#inode(path));
    if (this.windows !== undefined) {
      const refuse = (): never => {
        throw denied(path);
      };
      return { ...file, ...(how === 'read' && { sync: refuse }), close: this.windows.open(path) };
    }
    if (!writeThrough) return file;
    const writeAndSync = (bytes: Uint8Array, at: number): number => {
      const count = file.write(bytes, at);
      file.sync();
      return count;
    };
    return { ...file, write: writeAndSync, writesThrough: true };
  }

  #rename(from: string, to: string): void {
    this.#call('rename', to);
    for (const path of [from, to]) this.windows?.access(path);
    const inode = this.#isFolder(from) ? undefined : this.#inode(from);
    this.windows?.rename(from, to, this.#isFolder(to));
    if (inode === undefined) {
      const change = { path: to, inode: undefined, from, isFolder: true };
      applyDirectoryChange(this.#visible, change);
      this.#directoryChanges.push(change);
      return;
    }
    this.#visible.delete(from);
    this.#visible.set(to, inode);
    this.#directoryChanges.push({ path: to, inode, from });
  }

  #remove(path: string): void {
    this.#call('remove', path);
    this.windows?.access(path);
    this.#inode(path);
    if (this.windows === undefined) this.#setEntry(path, undefined);
    else this.windows.remove(path);
  }

  #isFolder(path: string): boolean {
    return this.paths.some((other) => other.startsWith(`${path}/`));
  }

  #identity(path: string): FileIdentity {
    if (this.#isDown) throw new MachineDown();
    this.windows?.access(path);
    const { id, visible } = this.#inode(path);
    return { bytes: visible.length, inode: id, bornAt: 0, changedAt: Number(id) * CREATED_EVERY_MS };
  }

  #syncDir(path: string): void {
    this.#call('syncDir', path);
    for (const change of this.#directoryChanges)
      if (folderOf(change.path) === path) applyDirectoryChange(this.#durable, change);
    this.#directoryChanges = this.#directoryChanges.filter((one) => folderOf(one.path) !== path);
  }

  #file(path: string, inode: Inode): SyncDiskFile {
    return {
      size: () => {
        this.#call('size', path);
        return inode.visible.length;
      },
      read: (into, at) => {
        const fault = this.#call('read', path);
        const bytes = inode.visible.slice(at, at + into.length);
        if (fault === 'flip' && bytes.length > 0) bytes[(this.calls.length * 7919) % bytes.length]! ^= 4;
        into.set(bytes);
        return bytes.length;
      },
      write: (bytes, at) => {
        const fault = this.#call('write', path, (error) => {
          // A full disk has stored the part that fitted.
          if (error === 'ENOSPC') write(inode, { at, bytes: bytes.slice(0, bytes.length >> 1) });
        });
        const taken = fault === 'short' ? bytes.slice(0, (bytes.length + 1) >> 1) : bytes.slice();
        write(inode, { at, bytes: taken });
        return taken.length;
      },
      truncate: (size) => {
        this.#call('truncate', path);
        write(inode, { size });
      },
      sync: () => {
        this.#call('sync', path, () => {
          inode.unsynced = [];
          this.hasLostWrites = true;
        });
        inode.durable = bytesAfterCrash(inode, Infinity);
        inode.unsynced = [];
      },
      close: () => undefined,
    };
  }

  /** Records a call, and throws if it has a fault. @param failing called before an error is thrown */
  #call(name: string, path: string, failing: (code: string) => void = () => undefined): DiskFault | undefined {
    if (this.#isDown) throw new MachineDown();
    const fault = this.faults(this.calls.length, name, path);
    this.calls.push(`${name} ${path.slice(path.lastIndexOf('/') + 1)}`);
    if (fault === 'crash') {
      this.#isDown = true;
      throw new MachineDown();
    }
    if (fault === 'EBUSY' || fault === 'EIO' || fault === 'ENODATA' || fault === 'ENOSPC') {
      failing(fault);
      throw failure(fault, path);
    }
    return fault;
  }

  #inode(path: string): Inode {
    const inode = this.#visible.get(path);
    if (inode === undefined) throw failure('ENOENT', path);
    return inode;
  }

  #setEntry(path: string, inode: Inode | undefined): void {
    if (inode === undefined) this.#visible.delete(path);
    else this.#visible.set(path, inode);
    this.#directoryChanges.push({ path, inode });
  }

  #inodes(): Set<Inode> {
    return new Set([...this.#durable.values(), ...this.#visible.values()]);
  }
}

/** Files that a reader of the folders `log` and `backup` opens. */
const READ_FILES = /^(?:log|backup)\/(?:[^/]+\.avro|index-\d+|clean|consumers|backup-of)$/;

/** Lets another process keep all such files open, until it is killed. That makes a difference only on Windows. */
export function withReader(disk: SimulatedDisk): SimulatedDisk {
  disk.windows?.keepOpen(READ_FILES, disk.paths);
  return disk;
}

function withPromises(file: SyncDiskFile): DiskFile {
  const later = async <A>(act: () => A): Promise<A> => {
    await Promise.resolve();
    return act();
  };
  return {
    ...(file.writesThrough === true && { writesThrough: true }),
    size: () => later(() => file.size()),
    read: (into, at) => later(() => file.read(into, at)),
    write: (bytes, at) => later(() => file.write(bytes, at)),
    truncate: (size) => later(() => file.truncate(size)),
    sync: () => later(() => file.sync()),
    close: () => later(() => file.close()),
  };
}

function applyDirectoryChange(names: Map<string, Inode>, { path, inode, from, isFolder }: DirectoryChange): void {
  if (isFolder === true) {
    for (const [name, file] of Array.from(names)) {
      if (!name.startsWith(`${from}/`)) continue;
      names.delete(name);
      names.set(path + name.slice(from!.length), file);
    }
    return;
  }
  if (from !== undefined) names.delete(from);
  if (inode === undefined) names.delete(path);
  else names.set(path, inode);
}

function diskOf(system: System, names: ReadonlyMap<string, Inode>, copy: (inode: Inode) => Inode): SimulatedDisk {
  const disk = new SimulatedDisk(system);
  for (const [path, inode] of names) disk.addFile(path, copy(inode));
  return disk;
}

function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}
