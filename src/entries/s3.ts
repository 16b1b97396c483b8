export type { BackupStatus } from '../log/s3/backup-loop.js';
export type { BackupRound } from '../log/s3/backup-writer.js';
export type { LogOrigin } from '../log/s3/claims/claimed-folder.js';
export type { BucketClient } from '../log/s3/s3-store.js';
export { claimedLog, type ClaimedLog, type ClaimedLogOptions } from '../tools/s3/claimed-log.js';
export { restoreBackup, type DownloadOptions, type RestoredBackup } from '../tools/s3/restore-backup.js';
export type {
  BackupOptions,
  BackupRetentionOptions,
  BackupScheduleOptions,
  BucketOptions,
  FolderOptions,
  UploadOptions,
} from '../tools/s3/s3-options.js';
export { startBackup, updateBackup, type ContinuousBackup, type RunningBackup } from '../tools/s3/start-backup.js';
