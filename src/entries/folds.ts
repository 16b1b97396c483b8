export { groupBy, type Grouped, type GroupByOptions } from '../features/derived-tables/folds/group-by.js';
export { join, type JoinOptions } from '../features/derived-tables/folds/join.js';
export {
  average,
  count,
  max,
  min,
  sum,
  type Measure,
  type Measured,
  type Measures,
} from '../features/derived-tables/folds/measures.js';
export { topN, type Ranked, type TopNOptions } from '../features/derived-tables/folds/top-n.js';
export { window, type Windowed, type WindowOptions } from '../features/derived-tables/folds/window.js';
export { ofType, put, remove, scanBy } from '../features/derived-tables/pipelines/operators.js';
export { pipeline } from '../features/derived-tables/pipelines/pipeline.js';
export type {
  PipelineInput,
  PipelineOptions,
  RowWrite,
  SavedTable,
  ScannedRow,
} from '../features/derived-tables/pipelines/pipeline-types.js';
