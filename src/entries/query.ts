export { param, queryOn, queryOnView } from '../query/query-on.js';
export type {
  ParseOptions,
  QueryBuilder,
  QueryTemplate,
  ResultOf,
  UntypedQueryBuilder,
  Where,
} from '../query/query-on.js';
export type { Query, QueryPage } from '../query/query.js';
export type { ConditionData, QueryData, SelectionData, ValueData } from '../query/query-data.js';
export type { Operators, Param } from '../query/language/option-types.js';
export type { StatedRelation, StatedRelations } from '../query/language/schema-types.js';
export type { QueryLimits } from '../query/language/to-data.js';
export { changesOf } from '../query/incremental/changes-of.js';
export { applyChanges, type ResultChanges, type ResultRow } from '../query/incremental/result-changes.js';

// For other query languages, such as SQL, and for programs that rewrite queries, such as a server with access rules.
export { createQuery, selectionOf } from '../query/query.js';
export type { Column, Condition, Included, Link, Selection, Source } from '../query/checked-query.js';
export { compileCondition } from '../query/engine/condition.js';
export { accumulator, type Accumulator } from '../query/engine/groups.js';
export type { Plan, Read } from '../query/engine/plan-types.js';
export { planRead } from '../query/engine/planner.js';
export { compileRead, compileTest, type FindRows } from '../query/engine/read.js';
export { Run } from '../query/engine/run.js';
export { compareValues, compilePath, idOfAll } from '../query/engine/values.js';
