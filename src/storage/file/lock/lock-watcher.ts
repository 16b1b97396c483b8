import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { platform } from '../../../platform/platform.js';
import { readIfExists } from '../files/atomic-write.js';
import type { Disk } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { decodeLockRecord } from './lock-record.js';
import { isOwnerAlive, POLL_MS, SILENCE_MS } from './previous-owner.js';
import { lockNumbers, lockPath } from './writer-lock.js';

/**
 * Tells a waiting process when it is worth trying to lock a folder. It only reads, and it grants nothing:
 * `acquireWriterLock` checks the owner again.
 */
export class LockWatcher {
  readonly #host: Host;
  readonly #dir: string;
  /** The newest lock file when the folder was last listed. */
  #path: string | undefined;
  /** Its content, when that was last read, and for how long it has been the same. */
  #bytes: Uint8Array = new Uint8Array(0);
  #readAt = -Infinity;
  #silentMs = 0;

  constructor(host: Host, dir: string) {
    this.#host = host;
    this.#dir = dir;
  }

  /** As in `LockOptions`. */
  get silentLock(): Uint8Array | undefined {
    return this.#silentMs >= SILENCE_MS ? this.#bytes : undefined;
  }

  /** As in `LogPlan`. */
  async isLocked(): Promise<boolean> {
    try {
      if (this.#path !== undefined && (await this.#isHeld(this.#path))) return true;
      // Another waiting process may have taken over.
      const newest = lockPath(this.#dir, (await lockNumbers(this.#host, this.#dir)).at(-1) ?? 0);
      if (newest === this.#path) return false;
      this.#path = newest;
      return await this.#isHeld(newest);
    } catch {
      // A lock file was removed, or the folder cannot be read. Opening the log finds out which.
      this.#path = undefined;
      return false;
    }
  }

  async #isHeld(path: string): Promise<boolean> {
    const { disk } = this.#host;
    const bytes = await readLock(disk, path);
    if (bytes === undefined) return false;
    this.#countSilence(bytes);
    const record = decodeLockRecord(bytes);
    if (record?.released === true) return false;
    const isAlive = record && (await isOwnerAlive(this.#host, record, await disk.identity?.(path), true));
    return isAlive ?? this.silentLock === undefined;
  }

  /** A long time between two reads does not count fully: the whole machine may have been paused, with the owner. */
  #countSilence(bytes: Uint8Array): void {
    const now = platform.elapsed();
    this.#silentMs = equalBytes(bytes, this.#bytes) ? this.#silentMs + Math.min(now - this.#readAt, POLL_MS) : 0;
    this.#bytes = bytes;
    this.#readAt = now;
  }
}

/** Reads synchronously if the disk can: for a small file in the cache, the thread pool costs ten times as much. */
async function readLock(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  if (disk.blocking?.exists(path) !== true) return await readIfExists(disk, path);
  const file = disk.blocking.open(path, 'read');
  try {
    const bytes = new Uint8Array(file.size());
    return bytes.subarray(0, file.read(bytes, 0));
  } finally {
    file.close();
  }
}
