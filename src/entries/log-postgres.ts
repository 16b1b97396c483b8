export { postgresLog, type PostgresLogOptions } from '../storage/postgres/postgres-log.js';
export type { PostgresOptions, PostgresPool } from '../storage/postgres/postgres-options.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../storage/blocks/shared-log.js';
