import { join } from 'node:path';

import type { MemoirError } from '../../platform/errors.js';
import type { BackupRound } from '../../storage/s3/backup-writer.js';
import type { BackupRetentionOptions, BackupScheduleOptions, BucketOptions } from '../../storage/s3/s3-options.js';
import { toFileName } from '../../tenants/folders/folder-names.js';
import { checkStoreName } from '../../tenants/store-names.js';

/** Which folder is backed up or restored. */
export interface FolderOptions {
  /** The folder of a store or a node; with `store`, the root folder of `fileLogs`. */
  readonly dir: string;
  /** The name of one of many stores. Default: none. */
  readonly store?: string | undefined;
}

/** Options of `updateBackup`. */
export interface UploadOptions extends BucketOptions, FolderOptions, BackupRetentionOptions {
  /** The `environment` of the store. Once a backup has one, it refuses writers with another or none. Default: none. */
  readonly environment?: string | undefined;
  /**
   * Starts a new generation with a full copy, even from an unrelated log. Pass it only once. Default: false.
   *
   * The old batches stay in the earlier generation: `memoir info` lists it, and `restoreBackup` reads it with
   * `generation`. A cluster's backup needs this option once after a recovery.
   */
  readonly newGeneration?: boolean | undefined;
  /** Gets warnings, and the failures of rounds in the background. Default: `console.error`. */
  readonly onError?: ((error: MemoirError) => void) | undefined;
}

/** Options of `startBackup`. */
export interface BackupOptions extends UploadOptions, BackupScheduleOptions {
  /** Called after each round that succeeds; with undefined if the folder has no batches. Default: none. */
  readonly onRound?: ((round: BackupRound | undefined) => void | Promise<void>) | undefined;
  /** Ends the backup if its bucket, region or keys are wrong. With false, it keeps retrying. Default: true. */
  readonly failFast?: boolean | undefined;
}

export function folderOf({ dir, store }: FolderOptions): string {
  if (store === undefined) return dir;
  checkStoreName(store);
  return join(dir, 'stores', toFileName(store));
}
