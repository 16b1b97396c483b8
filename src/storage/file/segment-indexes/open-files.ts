import type { SyncDisk, SyncDiskFile } from '../host/disk.js';
import { BufferPool } from '../segments/buffer-pool.js';

/** The most files that stay open between reads. Linux allows a process 1024 by default. */
const OPEN_FILES_MAX = 128;

/** Reads files synchronously, and keeps some of them open. */
export class OpenFiles {
  readonly #disk: SyncDisk;
  readonly #dir: string;
  /** By name, in the order in which they were opened. */
  readonly #open = new Map<string, SyncDiskFile>();
  readonly #pool = new BufferPool();
  #isClosed = false;

  constructor(disk: SyncDisk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
  }

  pathOf(name: string): string {
    return `${this.#dir}/${name}`;
  }

  /** The bytes of a range of a file; fewer if the file ends before. @throws the errors of the disk */
  read(name: string, from: number, to: number): Uint8Array {
    return this.readInto(name, from, this.#pool.allocate(to - from));
  }

  /** Like `read`, into a buffer of the caller. */
  readInto(name: string, from: number, into: Uint8Array): Uint8Array {
    const file = this.#open.get(name) ?? this.#add(name);
    try {
      const count = file.read(into, from);
      return count === into.length ? into : into.subarray(0, count);
    } finally {
      if (this.#isClosed) this.forget(name);
    }
  }

  /** A whole file, which does not stay open. */
  readAll(name: string): Uint8Array {
    const file = this.#disk.open(this.pathOf(name), 'read');
    try {
      const bytes = new Uint8Array(file.size());
      return bytes.subarray(0, file.read(bytes, 0));
    } finally {
      file.close();
    }
  }

  /** Closes a cached handle. Call after replacing or removing the file: the handle keeps its old content alive. */
  forget(name: string): void {
    const file = this.#open.get(name);
    this.#open.delete(name);
    try {
      file?.close();
    } catch {
      // Ignore a failure to close: the file was only read, so nothing is lost.
    }
  }

  forgetAll(): void {
    for (const name of this.#open.keys()) this.forget(name);
  }

  /** From now on, each read opens its file again. */
  close(): void {
    this.#isClosed = true;
    this.forgetAll();
  }

  #add(name: string): SyncDiskFile {
    // Evict the newest file. Searches visit files in the same order, so evicting the oldest would always miss.
    if (this.#open.size === OPEN_FILES_MAX) this.forget([...this.#open.keys()].at(-1)!);
    const file = this.#disk.open(this.pathOf(name), 'read');
    this.#open.set(name, file);
    return file;
  }
}
