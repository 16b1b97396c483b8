import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import { runSteps, runStepsNow, type Steps } from '../../../platform/async/steps.js';
import { readIfExists, readRange, removeIfExists, writeAll, writeSteps } from '../files/atomic-write.js';
import { refusedError } from '../files/file-errors.js';
import { segmentsIn, snapshotsIn, TEMPORARY_SUFFIX } from '../files/file-names.js';
import { hasCode, type Disk, type DiskFile, type SyncDisk, type SyncDiskFile } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { decodeLockRecord, encodeLockRecord, otherFile, type FoundFolder, type LockRecord } from './lock-record.js';
import { inspectLock, type LockOptions } from './previous-owner.js';

// The writer of a folder holds the lock file with the highest number, `lock-<n>`. A process that takes over from a dead
// one does not reuse its file: it creates the next number, which succeeds for one process alone, and then removes the
// lower ones. So numbers only grow, and a process that acted on old information finds that it has been outbid. A writer
// that was taken over while it was paused finds that its file is gone, and stops.

/** Time between two heartbeats, in ms. */
const HEARTBEAT_MS = 1000;

/** The maximum number of attempts to create a lock file under contention. One process wins each round. */
const ATTEMPTS = 100;

/** Locks a folder for one writer. @throws `LogLocked` with the `holder` */
export async function acquireWriterLock(host: Host, dir: string, options?: LockOptions): Promise<WriterLock> {
  const token = host.token();
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const names = await host.disk.list(dir);
    const highest = lockNumbersIn(names).at(-1) ?? 0;
    // Writers leave their last lock file, so a log without one was copied in part, or somebody has removed it.
    const isUnlocked = highest === 0 && [...segmentsIn(names), ...snapshotsIn(names)].length > 0;
    const { wasAbandoned, ...found } = isUnlocked
      ? { hasSilentWriter: true, isCopy: true, wasAbandoned: false }
      : await inspectLock(host, lockPath(dir, highest), options);
    const record: LockRecord = { ...host.me, token, beat: 0, found };
    const isCreated = await createLock(host.disk, dir, highest + 1, record);
    const file = isCreated ? await openLock(host, dir, highest + 1) : undefined;
    if (file === undefined) continue;
    const lock = await WriterLock.start(host, lockPath(dir, highest + 1), file, record);
    lock.wasAbandoned = wasAbandoned;
    return lock;
  }
  throw new MemoirError('LogLocked', `several processes are opening ${dir} for writing: try again later`, {
    file: dir,
  });
}

/** Creates the complete lock file of a number. Returns false if another process was faster. */
async function createLock(disk: Disk, dir: string, number: number, record: LockRecord): Promise<boolean> {
  const temporary = `${dir}/lock-${record.token}${TEMPORARY_SUFFIX}`;
  try {
    await writeLock(disk, temporary, record);
    await disk.link(temporary, lockPath(dir, number));
    return true;
  } catch (error) {
    // `ENOENT` also means that another process won the lock, since the winner removes temporary files.
    if (hasCode(error, 'EEXIST', 'ENOENT')) return false;
    throw error;
  } finally {
    // The temporary name is removed before the file is opened, since Windows may keep both names until it is closed. If
    // that fails, the next writer tries again.
    await removeIfExists(disk, temporary).catch(() => undefined);
  }
}

async function writeLock(disk: Disk, path: string, record: LockRecord): Promise<void> {
  const file = await disk.open(path, 'create');
  try {
    await writeAll(file, encodeLockRecord(record), 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Opens a new lock file, and removes the lower ones. Returns undefined if another process has a higher one. */
async function openLock(host: Host, dir: string, number: number): Promise<DiskFile | undefined> {
  const { disk } = host;
  const path = lockPath(dir, number);
  let file: DiskFile | undefined;
  try {
    file = await disk.open(path, 'change');
    const numbers = lockNumbersIn(await disk.list(dir));
    const isOutbid = numbers.at(-1)! > number;
    for (const other of isOutbid ? [number] : numbers)
      if (isOutbid || other < number) await removeIfExists(disk, lockPath(dir, other));
    if (!isOutbid) return file;
  } catch (error) {
    if (file === undefined && hasCode(error, 'ENOENT')) return undefined;
    await giveUp(host, path, file);
    throw error;
  }
  await file.close();
  return undefined;
}

/** Empties or removes a lock file that this process failed to use, so that others need not wait for it to exit. */
async function giveUp({ disk }: Host, path: string, file: DiskFile | undefined): Promise<void> {
  await (file === undefined ? disk.remove(path) : file.truncate(0)).catch(() => undefined);
  await file?.close().catch(() => undefined);
}

/** The right to write to a folder, until it is released or another process takes over. */
export class WriterLock {
  readonly found: FoundFolder;
  /** True if the previous owner has not released the lock. */
  wasAbandoned = false;
  readonly #host: Host;
  readonly #path: string;
  readonly #file: DiskFile;
  #record: LockRecord;
  #written: Uint8Array = new Uint8Array(0);
  #writtenAt = 0;
  readonly #writes = new SerialQueue();
  #isLost = false;
  #stopHeartbeat: () => void = () => undefined;
  #heartbeat: Promise<void> = Promise.resolve();
  /** Called once when the lock is found to be lost. */
  onLost: (error: MemoirError) => void = () => undefined;
  /** Work that must end before another process gets the folder. If it rejects, so does `release`. */
  beforeRelease: (() => Promise<void>) | undefined;

  private constructor(host: Host, path: string, file: DiskFile, record: LockRecord) {
    this.#host = host;
    this.#path = path;
    this.#file = file;
    this.#record = record;
    this.found = record.found!;
  }

  static async start(host: Host, path: string, file: DiskFile, record: LockRecord): Promise<WriterLock> {
    const lock = new WriterLock(host, path, file, record);
    try {
      // Some systems report the last write as the creation time. `#identify` detects that only right after a write.
      await lock.#write();
      await lock.#identify();
      await lock.#write();
    } catch (error) {
      await giveUp(host, path, file);
      throw error;
    }
    const stop = host.every?.(HEARTBEAT_MS, () => {
      lock.#heartbeat = lock.#heartbeat.then(() => lock.#beat());
    });
    if (stop !== undefined) lock.#stopHeartbeat = stop;
    return lock;
  }

  /**
   * A quick check for each append: true if no other process has taken over. Only the next heartbeat finds out that the
   * folder was replaced by a copy, so this returns false while heartbeats are late.
   */
  isFresh(disk: Pick<Disk, 'exists'>): boolean {
    return !this.#isLost && !this.#isLate && disk.exists?.(this.#path) === true;
  }

  get #isLate(): boolean {
    return platform.elapsed() - this.#writtenAt > 2 * HEARTBEAT_MS;
  }

  /** False once another process has taken over, or the folder was removed or replaced. */
  async isHeld(): Promise<boolean> {
    if (this.#isLost) return false;
    const { disk } = this.#host;
    const identity = await disk.identity?.(this.#path).catch(() => undefined);
    if (identity !== undefined && otherFile(this.#record, identity) === undefined) return true;
    // Some file systems reassign inodes. To rule out a copy, write a heartbeat and read it back by path.
    await this.#renew();
    return this.#isUnchanged();
  }

  /** @throws `LogRefused` once the lock is lost */
  async assertHeld(): Promise<void> {
    if (!(await this.isHeld())) throw this.#lostError();
  }

  /**
   * As `assertHeld`, for a writer that may not return to the event loop for a long time. So it also sends the
   * heartbeats that the timer could not send.
   */
  assertHeldNow(disk: SyncDisk): void {
    if (!this.#isLost && this.#isMine(disk) && this.#beatNow(disk)) return;
    this.#lose();
    throw this.#lostError();
  }

  /** Sends a heartbeat if the timer is late. Returns false if the lock file was overwritten. */
  #beatNow(disk: SyncDisk): boolean {
    if (!this.#isLate || this.#host.every === undefined) return true;
    try {
      const file = disk.open(this.#path, 'change');
      try {
        const found = new Uint8Array(file.size());
        file.read(found, 0);
        // A mismatch is harmless while an asynchronous write of the lock file is still pending.
        if (!equalBytes(found, this.#written)) return this.#writes.size > 0;
        this.#record = { ...this.#record, beat: this.#record.beat! + 1 };
        runStepsNow(this.#writeTo(file));
      } finally {
        file.close();
      }
    } catch {
      // Ignore the failure, as `#beat` does: the disk may recover.
    }
    return true;
  }

  #isMine(disk: SyncDisk): boolean {
    try {
      const identity = disk.identity(this.#path);
      if (otherFile(this.#record, identity) === undefined) return true;
      // Some file systems reassign inodes, so compare the token instead. The next heartbeat detects a copy.
      const file = disk.open(this.#path, 'read');
      try {
        const found = new Uint8Array(identity.bytes);
        file.read(found, 0);
        return decodeLockRecord(found)?.token === this.#record.token;
      } finally {
        file.close();
      }
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return false;
      throw error;
    }
  }

  /** Clears `found` once this owner has recovered the folder, so that the next owner does not inherit it. */
  async settle(): Promise<void> {
    const { found: _, ...record } = this.#record;
    this.#record = record;
    await this.#write();
  }

  /** Frees the folder for others. The lock file stays, so that numbers only grow. */
  async release(): Promise<void> {
    try {
      if (this.beforeRelease !== undefined) await this.beforeRelease();
    } finally {
      await this.#release();
    }
  }

  async #release(): Promise<void> {
    this.#stopHeartbeat();
    await this.#heartbeat;
    try {
      this.#record = { ...this.#record, released: true };
      await this.#write();
      const changedAt = await this.#identify();
      if (changedAt !== undefined) this.#record = { ...this.#record, releasedAt: changedAt };
      await this.#write();
      await this.#file.sync();
    } catch (cause) {
      // An empty lock file is taken over after a few seconds.
      await this.#file.truncate(0).catch(() => undefined);
      throw refusedError(`${this.#path} could not be released`, cause);
    } finally {
      await this.#file.close();
    }
  }

  async #beat(): Promise<void> {
    try {
      // Files that are copied into the folder can overwrite the lock.
      if ((await this.#isIntact()) || ((await this.isHeld()) && (await this.#isUnchanged()))) await this.#renew();
    } catch {
      // The disk may recover. Appends check the lock themselves.
    }
  }

  /** Checks quickly, through the open handle, that the lock file is in place and unchanged. False if uncertain. */
  async #isIntact(): Promise<boolean> {
    try {
      const identity = await this.#host.disk.identity?.(this.#path);
      if (identity === undefined || identity.inode !== this.#record.inode) return false;
      if (otherFile(this.#record, identity) !== undefined || identity.bytes !== this.#written.length) return false;
      return equalBytes(await readRange(this.#file, 0, identity.bytes), this.#written) && !this.#isLost;
    } catch {
      return false;
    }
  }

  /** Whether the lock file has what was written to it last. */
  async #isUnchanged(): Promise<boolean> {
    const isSame = await this.#writes.run(async () => {
      for (;;) {
        const written = this.#written;
        const bytes = await readIfExists(this.#host.disk, this.#path);
        // `assertHeldNow` may have sent a heartbeat meanwhile.
        if (written === this.#written) return bytes !== undefined && equalBytes(bytes, written);
      }
    });
    if (!isSame) this.#lose();
    return isSame;
  }

  #renew(): Promise<void> {
    this.#record = { ...this.#record, beat: this.#record.beat! + 1 };
    return this.#write();
  }

  *#writeTo(file: DiskFile | SyncDiskFile): Steps<void> {
    const before = this.#written;
    this.#written = encodeLockRecord(this.#record);
    this.#writtenAt = platform.elapsed();
    try {
      yield* writeSteps(file, this.#written, 0);
    } catch (error) {
      this.#written = before;
      throw error;
    }
  }

  /** Records the lock file's inode and creation time, so that a copy can be detected. Returns its change time. */
  async #identify(): Promise<number | undefined> {
    const identity = await this.#host.disk.identity?.(this.#path).catch(() => undefined);
    if (identity === undefined) return undefined;
    const { inode, bornAt, changedAt } = identity;
    const isKnown = bornAt > 0 && bornAt < changedAt;
    this.#record = { ...this.#record, inode, ...(isKnown && { bornAt }) };
    return changedAt;
  }

  #lose(): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.#stopHeartbeat();
    this.onLost(this.#lostError());
  }

  #write(): Promise<void> {
    return this.#writes.run(() => runSteps(this.#writeTo(this.#file)));
  }

  #lostError(): MemoirError {
    const dir = this.#path.slice(0, this.#path.lastIndexOf('/'));
    const what = `${dir} was removed or replaced, or another process has taken it over: open it again`;
    return new MemoirError('LogRefused', what, { file: this.#path });
  }
}

/** The numbers of the lock files in a folder, ascending. */
export async function lockNumbers(host: Host, dir: string): Promise<number[]> {
  return lockNumbersIn(await host.disk.list(dir));
}

function lockNumbersIn(names: readonly string[]): number[] {
  return names
    .flatMap((name) => /^lock-(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

export function lockPath(dir: string, number: number): string {
  return `${dir}/lock-${number}`;
}
