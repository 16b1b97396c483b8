// What the command line needs for backups in S3. It loads `@aws-sdk/client-s3`, and can change in any release.
export { nodeHost } from '../log/file/host/node-host.js';
export { chainsOf } from '../log/s3/backup-state.js';
export { downloadBackup, hasData, restoreThroughFolder, withTemporaryFolder } from '../log/s3/download.js';
export { readBackup } from '../log/s3/head.js';
export { parseS3Url, S3Store, type S3Settings } from '../log/s3/s3-store.js';
