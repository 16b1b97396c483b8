// Re-exports the parts of the query layer that outer layers use.
export {
  ALWAYS,
  type Column,
  type Condition,
  type GroupKey,
  type Included,
  type Link,
  type OrderTerm,
  type Path,
  type Selection,
  type Source,
} from './checked-query.js';
export { compileCondition, conjunctsOf, linksOf } from './engine/condition.js';
export { each, retried, Suspended, type RunMeter } from './engine/pausing.js';
export { compileRead, compileSteps, compileTest, withoutPauses } from './engine/read.js';
export { ENTRY_BYTES, readerOf, Run } from './engine/run.js';
export { compileRows } from './engine/selection.js';
export { compileKey, compileOrder, compilePath, idBytes, idOfAll, typeOf } from './engine/values.js';
export type { ListEdit } from './incremental/list-edit.js';
export { LiveResult } from './incremental/live-result.js';
export { Router, type Watcher } from './incremental/router.js';
export type { Filter, Route } from './incremental/routes.js';
export type { ChangedRow } from './incremental/step.js';
export { renameCursor } from './language/cursor.js';
export type { StatedRelations } from './language/schema-types.js';
export type { QueryData } from './query-data.js';
export { queryOn, queryOnView, type UntypedQueryBuilder, type Where } from './query-on.js';
export { compileQuery, createQuery, selectionOf, type Query, type QueryPage, type ServedResult } from './query.js';
