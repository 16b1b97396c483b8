export { param, queryOn } from '../query/query-on.js';
export type { ParseOptions, QueryBuilder, QueryTemplate, ResultOf, Where } from '../query/query-on.js';
export type { Query, QueryPage } from '../query/query.js';
export type { ConditionData, QueryData, SelectionData, ValueData } from '../query/query-data.js';
export type { Operators, Param } from '../query/language/option-types.js';
export type { StatedRelation, StatedRelations } from '../query/language/schema-types.js';
export type { QueryLimits } from '../query/language/to-data.js';
export { changesOf } from '../query/incremental/changes-of.js';
export { applyChanges, type ResultChanges, type ResultRow } from '../query/incremental/result-changes.js';

export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  createQuery,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  selectionOf,
} from '../query/query.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  queryOnView,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  type UntypedQueryBuilder,
} from '../query/query-on.js';
export type {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Column,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Condition,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Included,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Link,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Selection,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Source,
} from '../query/checked-query.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  compileCondition,
} from '../query/engine/condition.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  accumulator,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  type Accumulator,
} from '../query/engine/groups.js';
export type {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Plan,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Read,
} from '../query/engine/plan-types.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  planRead,
} from '../query/engine/planner.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  compileRead,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  compileTest,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  type FindRows,
} from '../query/engine/read.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  Run,
} from '../query/engine/run.js';
export {
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  compareValues,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  compilePath,
  /** @deprecated Only memoir needs it: see `memoir/internal`. */
  idOfAll,
} from '../query/engine/values.js';
