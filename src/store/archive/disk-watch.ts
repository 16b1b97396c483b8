import type { IndexableLog } from '../../log/stored/indexed-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { LogArchive } from './log-archive.js';

/** The disk is checked whenever the log has grown by this many bytes. */
const CHECK_AFTER_BYTES = 2 ** 20;

/**
 * A disk counts as nearly full if its free space is below both `FREE_SHARE` of the disk and `FREE_LOG_SIZES` times the
 * log's size. The second limit avoids warnings for a small log on a large disk that other files have filled.
 */
const FREE_SHARE = 1 / 10;
const FREE_LOG_SIZES = 10;
const FREE_BYTES_MIN = 2 ** 26;

/** Warns before a log that deletes nothing has filled its disk, and again whenever the free space has halved. */
export class DiskWatch {
  readonly #archive: LogArchive;
  readonly #log: IndexableLog;
  readonly #onError: (error: unknown) => void;
  #unchecked = 0;
  /** The free bytes at the last warning. */
  #warnedAt = Infinity;

  constructor(archive: LogArchive, log: IndexableLog, onError: (error: unknown) => void) {
    this.#archive = archive;
    this.#log = log;
    this.#onError = onError;
  }

  /** Counts appended bytes, and returns true when the disk should be checked again. */
  isDue(bytes: number): boolean {
    this.#unchecked += bytes;
    return this.#unchecked >= CHECK_AFTER_BYTES;
  }

  /** @param warns false to record the free space only */
  async check(warns: boolean): Promise<void> {
    this.#unchecked = 0;
    // Ignore errors: some file systems cannot report free space, and the log itself reports disk failures.
    const space = await this.#log.diskSpace?.().catch(() => undefined);
    if (space === undefined) return;
    this.#archive.diskSpace = space;
    const { free, total } = space;
    const logBytes = this.#archive.indexed?.bytesFrom(0) ?? 0;
    const limit = Math.floor(Math.min(total * FREE_SHARE, Math.max(FREE_BYTES_MIN, logBytes * FREE_LOG_SIZES)));
    if (free >= limit) this.#warnedAt = Infinity;
    if (!warns || free >= Math.min(limit, this.#warnedAt / 2)) return;
    this.#warnedAt = free;
    const message =
      `the disk of the log has ${megabytes(free)} of ${megabytes(total)} free, and the log retains all its ` +
      `${megabytes(logBytes)}. Writes fail when the disk is full: make room, or limit the log with \`retain\``;
    this.#onError(new MemoirError('DiskFilling', message, { reason: 'DiskFilling', limit, actual: free }));
  }
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6)} MB`;
}
