export { postgresLogs, type PostgresLogsOptions } from '../stores/postgres/postgres-logs.js';
