import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { removeIfExists } from '../../storage/file/files/atomic-write.js';
import { hasCode, type Disk } from '../../storage/file/host/disk.js';
import { FILE_MODE } from '../../platform/runtime/private-modes.js';
import { fromFileName, toFileName } from './folder-names.js';

/** The wake-up times of stores, as empty files named `<store>.<time in base 36>`, so that one listing reads all. */
export class WakeFiles {
  readonly #dir: string;
  readonly #disk: Disk;
  readonly #times = new Map<string, number>();

  constructor(dir: string, disk: Disk) {
    this.#dir = dir;
    this.#disk = disk;
  }

  async load(): Promise<void> {
    for (const file of await readdir(this.#dir)) {
      const [, fileName = '', digits = ''] = /^(.+)\.([\da-z]+)$/.exec(file) ?? [];
      const name = fromFileName(fileName);
      if (name === undefined) continue;
      const times = [Number.parseInt(digits, 36), this.get(name)];
      this.#times.set(name, Math.min(...times));
      // Copying a root folder over an older copy can leave two files for one store. Keep the earlier time.
      if (Math.max(...times) < Infinity) await removeIfExists(this.#disk, this.#pathOf(name, Math.max(...times)));
    }
  }

  get(name: string): number {
    return this.#times.get(name) ?? Infinity;
  }

  /** The stores that are due at a time, earliest first. */
  due(time: number): readonly string[] {
    const due: string[] = [];
    this.#times.forEach((at, name) => at <= time && due.push(name));
    return due.sort((a, b) => this.get(a) - this.get(b));
  }

  /** Sets a wake-up time. Syncs only if it moves earlier: losing a postponement just wakes the store too soon. */
  async set(name: string, at: number): Promise<void> {
    await this.#set(name, at, true);
  }

  /** Gives these stores a time, unless they have an earlier one. Syncs once for all. */
  async setAll(names: readonly string[], at: number): Promise<void> {
    for (const name of names) await this.#set(name, Math.min(at, this.get(name)), false);
    await this.#disk.syncDir(this.#dir);
  }

  async #set(name: string, at: number, maySync: boolean): Promise<void> {
    const time = at > Number.MAX_SAFE_INTEGER ? Infinity : Math.max(0, Math.floor(at));
    const before = this.get(name);
    if (time === before) return;
    const from = this.#pathOf(name, before);
    const to = this.#pathOf(name, time);
    if (time === Infinity) await removeIfExists(this.#disk, from);
    else if (before === Infinity || !(await renameIfExists(this.#disk, from, to)))
      await writeFile(to, '', { mode: FILE_MODE });
    if (maySync && time < before) await this.#disk.syncDir(this.#dir);
    if (time === Infinity) this.#times.delete(name);
    else this.#times.set(name, time);
  }

  #pathOf(name: string, time: number): string {
    return join(this.#dir, `${toFileName(name)}.${time.toString(36)}`);
  }
}

async function renameIfExists(disk: Disk, from: string, to: string): Promise<boolean> {
  try {
    await disk.rename(from, to);
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false;
    throw error;
  }
}
