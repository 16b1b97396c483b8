import type { IndexableLog } from '../../log/indexed-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { LogArchive } from './log-archive.js';

/** The disk is checked whenever the log has grown by this many bytes. */
const CHECK_AFTER_BYTES = 2 ** 20;

/**
 * A disk is filling if less than this share of it is free, and that is less than this many times the size of the log. A
 * small log on a large disk that others have filled has room for long.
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

  /** Counts appended bytes. */
  isDue(bytes: number): boolean {
    this.#unchecked += bytes;
    return this.#unchecked >= CHECK_AFTER_BYTES;
  }

  /** @param warns false to record the free space only */
  async check(warns: boolean): Promise<void> {
    this.#unchecked = 0;
    // Some file systems do not tell, and the log reports those that fail.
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
    this.#onError(new MemoirError('HistoryFull', message, { reason: 'DiskFilling', limit, actual: free }));
  }
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6)} MB`;
}
