export type { BackupStatus, ContinuousBackup } from '../storage/s3/backup-loop.js';
export type { BackupRound } from '../storage/s3/backup-writer.js';
export type { LogOrigin } from '../storage/s3/claims/claimed-folder.js';
export { claimedLog, type ClaimedLog, type ClaimedLogOptions } from '../storage/s3/claims/claimed-log.js';
export type { BackupRetentionOptions, BackupScheduleOptions, BucketOptions } from '../storage/s3/s3-options.js';
export type { BucketClient } from '../storage/s3/s3-store.js';
export type { BackupOptions, FolderOptions, UploadOptions } from '../tools/s3/backup-options.js';
export { restoreBackup, type DownloadOptions, type RestoredBackup } from '../tools/s3/restore-backup.js';
export { startBackup, updateBackup, type RunningBackup } from '../tools/s3/start-backup.js';
