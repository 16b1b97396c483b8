export { postgresLogs, type PostgresLogsOptions } from '../tenants/postgres/postgres-logs.js';
