import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { nodeHost } from '../../storage/file/host/node-host.js';
import { BackupLoop, type ContinuousBackup } from '../../storage/s3/backup-loop.js';
import { BackupWriter, type BackupRound } from '../../storage/s3/backup-writer.js';
import { isFailedRequest, isTransient } from '../../storage/s3/retries.js';
import { S3Store } from '../../storage/s3/s3-store.js';
import { ignoreRejection } from '../../platform/async/promises.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import {
  BUCKET_OPTIONS,
  checkS3Options,
  RETENTION_OPTIONS,
  SCHEDULE_OPTIONS,
  scheduleOf,
} from '../../storage/s3/s3-options.js';
import { folderOf, type BackupOptions, type UploadOptions } from './backup-options.js';

/** The result of `startBackup`. */
export interface RunningBackup extends ContinuousBackup, AsyncDisposable {
  /**
   * Call it after the store has closed. Runs a last round, and rejects unless everything is in the bucket. It also
   * rejects if the folder has never existed.
   */
  stop(): Promise<void>;
}

const OPTIONS = [...BUCKET_OPTIONS, ...RETENTION_OPTIONS, 'dir', 'store', 'environment', 'newGeneration', 'onError'];

/**
 * Keeps the backup of a folder up to date, in this process or alongside the one that writes. It waits for the folder,
 * outlasts outages, and keeps the process alive until it ends. It takes no claim: for a store on a disk that a deploy
 * discards, use `claimedLog`.
 *
 * Each second, a round uploads the new batches. Some rounds also combine small objects into larger ones, or upload a
 * snapshot or a whole copy, and newer batches wait meanwhile. Expect about six million PUT requests a month for a busy
 * store, and one a minute for an idle one. An upload that has failed may still have reached the bucket. The next round
 * finds that out, and uploads what is missing.
 *
 * The backup reports and retries failed requests, rereads renewed credentials from their file, and waits for a folder
 * that has no data yet. It ends if the folder is damaged, or does not continue the backup.
 *
 * An erasure or `deleteHistory` replaces all generations by a verified copy, and names the lost batches. `keepHistory`
 * refuses to lose any.
 *
 * - If neither the store nor the backup has an environment, a copy that writes first can take over.
 * - Earlier generations keep erased values if you erase in an unrelated log, and only then let it take over the backup.
 * - One missing object prevents a restore until the backup notices, within an hour, and copies everything.
 *
 * @throws `OptionInvalid`
 * @example
 * ```ts
 * import { startBackup } from 'memoir/s3';
 *
 * export const backUpTenant = (store: string) =>
 *   startBackup({ dir: 'data', store, url: `s3://backups/tenants/${store}`, environment: 'production' });
 * ```
 */
export function startBackup(options: BackupOptions): RunningBackup {
  checkS3Options('startBackup', options, [...OPTIONS, ...SCHEDULE_OPTIONS, 'onRound', 'failFast']);
  const { onError = platform.onError, onRound, onEnd, failFast = true } = options;
  const { host, dir, url, writer, closeAfter } = openWriter(options);
  let hasExisted = existsSync(dir);
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= closeAfter(loop.stop()));
  const loop = new BackupLoop({
    host,
    ...scheduleOf(options),
    async round() {
      const round = await writer.update();
      await onRound?.(round);
      hasExisted ||= round !== undefined || existsSync(dir);
      if (hasExisted || stopped === undefined) return round;
      throw new MemoirError('OptionInvalid', `nothing was backed up to ${url}: ${dir} does not exist`, { path: 'dir' });
    },
    isRetried: (error) => isTransient(error) || (!failFast && isFailedRequest(error)),
    onError,
    onEnd(error) {
      ignoreRejection(stop());
      onError(error);
      onEnd?.(error);
    },
  });
  loop.start();
  return { url, status: () => loop.status(), flush: () => loop.flush(), stop, [Symbol.asyncDispose]: stop };
}

/**
 * Uploads what is new in a folder, once.
 *
 * @returns undefined if the folder has no batches
 * @throws (rejects) `LineageChanged` if the folder does not continue the backup; `LogLocked` if a program has claimed
 *   it; `LogRefused`, `OutcomeUnknown`, `OptionInvalid`, `OffsetCompacted`, `Damaged`, `SourceBehind`
 * @example
 * ```ts
 * import { updateBackup } from 'memoir/s3';
 *
 * export const backUp = () => updateBackup({ dir: 'data', url: 's3://backups/shop', environment: 'production' });
 * ```
 */
export async function updateBackup(options: UploadOptions): Promise<BackupRound | undefined> {
  checkS3Options('updateBackup', options, OPTIONS);
  const { writer, closeAfter } = openWriter(options);
  return closeAfter(writer.update());
}

function openWriter(options: UploadOptions) {
  const host = nodeHost();
  const dir = resolve(folderOf(options));
  const store = new S3Store(options.url, options);
  const onWarning = options.onError ?? platform.onError;
  const writer = new BackupWriter({ ...options, host, dir, store, now: platform.clock, onWarning });
  const closeAfter = async <A>(work: Promise<A>): Promise<A> => {
    try {
      return await work;
    } finally {
      store.close();
      await writer.close();
    }
  };
  return { host, dir, url: store.url, writer, closeAfter };
}
