export { inspector, type InspectorHandler, type InspectorOptions } from '../inspector/inspector.js';
export type { SqlResult, SqlRunner } from '../inspector/sql-runner.js';
export { serveInspector, type InspectorServer, type InspectorServerOptions } from '../inspector/server.js';
export { parseWhere, type RowTest, type WhereOptions } from '../inspector/where.js';

export type {
  /** @deprecated Renamed to `InspectorServerOptions`. */
  InspectorServerOptions as ServeOptions,
} from '../inspector/server.js';
export type {
  /** @deprecated Renamed to `RowTest`. */
  RowTest as Condition,
} from '../inspector/where.js';
