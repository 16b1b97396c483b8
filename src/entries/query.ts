export { param, queryOn } from '../query/query-on.js';
export type { ParseOptions, QueryBuilder, QueryTemplate, ResultOf, ServedResultOf, Where } from '../query/query-on.js';
export type { Query, QueryPage } from '../query/query.js';
export type { ConditionData, QueryData, SelectionData, ValueData } from '../query/query-data.js';
export type { Operators, Param } from '../query/language/option-types.js';
export type { StatedRelation, StatedRelations } from '../query/language/schema-types.js';
export type { QueryLimits } from '../query/language/to-data.js';
export { changesOf } from '../query/incremental/changes-of.js';
export { applyChanges, type ResultChanges, type ResultRow } from '../query/incremental/result-changes.js';
