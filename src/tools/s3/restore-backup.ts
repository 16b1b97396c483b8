import { checkRestoreOptions, type RestoreBackupOptions } from '../../storage/file/backup/folder-backups.js';
import { refuseMissedReleases } from '../../storage/file/backup/missed-releases.js';
import { fileLog } from '../../storage/file/file-log.js';
import { nodeHost } from '../../storage/file/host/node-host.js';
import { downloadBackup, hasData, restoreThroughFolder } from '../../storage/s3/download.js';
import { S3Store } from '../../storage/s3/s3-store.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { fileLogs } from '../../tenants/folders/file-logs.js';
import { adoptReleases } from '../../tenants/restored-releases.js';
import { BUCKET_OPTIONS, checkS3Options, type BucketOptions } from '../../storage/s3/s3-options.js';
import { folderOf, type FolderOptions } from './backup-options.js';

/** Options of `restoreBackup`. */
export interface DownloadOptions extends BucketOptions, FolderOptions, RestoreBackupOptions {
  /** If true, does nothing if the folder has data (without contacting S3), or if there is no backup. Default: false. */
  readonly ifEmpty?: boolean | undefined;
  /** An earlier generation, as `memoir info` lists them. Default: the current one. */
  readonly generation?: number | undefined;
}

/** What `restoreBackup` has restored. */
export interface RestoredBackup {
  /** The offset of the last batch. */
  readonly head: number;
  /** With `at`: the projections that lack rows because of a later erasure. Call `store.rebuild` for each. */
  readonly staleProjections: readonly string[];
}

const OPTIONS = [...BUCKET_OPTIONS, 'dir', 'store', 'ifEmpty', 'generation', 'at', 'laterReleases', 'onWarning'];

/**
 * Restores a backup into an empty folder, or as one of many stores while their program is stopped. The log gets a new
 * lineage, and its effects wait for `resume`. It only reads the bucket, so it does not disturb a running program.
 *
 * @returns undefined if `ifEmpty` has found nothing to do
 * @throws (rejects) `OptionInvalid`, also if there is no backup; `LogNotEmpty`, `LogLocked`, `LogRefused`, `Damaged`;
 *   `SchemaIncompatible` if a store has missed releases, and `store` is not given or the set in `dir` has had others
 * @example
 * ```ts
 * import { restoreBackup } from 'memoir/s3';
 *
 * export const restoreUntil = (at: Date) => restoreBackup({ url: 's3://backups/shop', dir: 'past', at });
 * ```
 */
export async function restoreBackup(options: DownloadOptions): Promise<RestoredBackup | undefined> {
  checkS3Options('restoreBackup', options, OPTIONS);
  checkRestoreOptions('restoreBackup', options, OPTIONS);
  const { ifEmpty = false } = options;
  if ((await hasData(nodeHost().disk, folderOf(options))) && ifEmpty) return undefined;
  const bucket = new S3Store(options.url, options);
  const restored = await download(bucket, options).finally(() => bucket.close());
  if (restored !== undefined) return { head: restored.head, staleProjections: restored.staleProjections ?? [] };
  if (!ifEmpty) throw new MemoirError('OptionInvalid', `${bucket.url} has no backup`, { path: 'url' });
  return undefined;
}

/** An import locks its root folder, so only the downloads run in parallel. */
const imports = new SerialQueue();

type Restored = Pick<RestoredBackup, 'head'> & Partial<RestoredBackup>;

async function download(bucket: S3Store, options: DownloadOptions): Promise<Restored | undefined> {
  const { dir, store, generation, at, laterReleases, onWarning } = options;
  const onMissedReleases = store === undefined && laterReleases !== 'forget' ? refuseMissedReleases : undefined;
  const choice = { generation, isMinimal: true, onMissedReleases, onDiverged: onWarning ?? platform.onError };
  if (at === undefined && store === undefined) return (await downloadBackup(nodeHost(), bucket, dir, choice))?.report;
  const moment = { at, laterReleases, onWarning };
  return restoreThroughFolder(bucket, choice, async (copy): Promise<Restored & { readonly dir: string }> => {
    if (store === undefined) return fileLog({ dir }).restore(copy, moment);
    return imports.run(async () => {
      const catalog = await fileLogs({ dir }).open();
      try {
        await adoptReleases(catalog.releases, copy, moment);
        return { ...(await catalog.copies.import(store, copy, moment)), dir: folderOf(options) };
      } finally {
        await catalog.close();
      }
    });
  });
}
