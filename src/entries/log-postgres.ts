export { postgresLog, type PostgresLogOptions } from '../log/postgres/postgres-log.js';
export type { PostgresOptions, PostgresPool } from '../log/postgres/postgres-options.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../log/blocks/shared-log.js';
