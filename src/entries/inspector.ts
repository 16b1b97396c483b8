export { inspector, type InspectorHandler, type InspectorOptions } from '../tools/inspector/inspector.js';
export type { SqlResult, SqlRunner } from '../tools/inspector/sql-runner.js';
export { serveInspector, type InspectorServer, type InspectorServerOptions } from '../tools/inspector/server.js';
export { parseWhere, type RowTest, type WhereOptions } from '../tools/inspector/where.js';
