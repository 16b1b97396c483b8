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
