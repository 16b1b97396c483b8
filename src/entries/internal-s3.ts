// What the command line needs for backups in S3. It loads `@aws-sdk/client-s3`, and can change in any release.
export { nodeHost } from '../storage/file/host/node-host.js';
export { chainsOf } from '../storage/s3/backup-state.js';
export { downloadBackup, hasData, restoreThroughFolder, withTemporaryFolder } from '../storage/s3/download.js';
export { findClaim } from '../storage/s3/head-access.js';
export { readBackup } from '../storage/s3/head.js';
export { parseS3Url, S3Store, type S3Settings } from '../storage/s3/s3-store.js';
