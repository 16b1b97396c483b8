// What the command line needs for logs in PostgreSQL. It loads `pg`, and can change in any release.
export { findLogs, type FoundLogs } from '../storage/postgres/maintenance/find-logs.js';
export { LogMaintenance, type SharedLogWriter } from '../storage/postgres/maintenance/log-maintenance.js';
export type { BlocksSummary } from '../storage/postgres/maintenance/summarize-blocks.js';
export type { ContentsReport } from '../storage/file/backup/verify-contents.js';
export { readCatalog } from '../tenants/postgres/read-catalog.js';
