export { inspector, type InspectorHandler, type InspectorOptions } from '../inspector/inspector.js';
export type { SqlResult, SqlRunner } from '../inspector/sql-runner.js';
export { serveInspector, type InspectorServer, type ServeOptions } from '../inspector/server.js';
export { parseWhere, type Condition, type WhereOptions } from '../inspector/where.js';
