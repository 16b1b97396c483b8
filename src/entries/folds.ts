export { groupBy, type Grouped, type GroupByOptions } from '../features/projections/folds/group-by.js';
export { join, type JoinOptions } from '../features/projections/folds/join.js';
export {
  average,
  count,
  max,
  min,
  sum,
  type Measure,
  type Measured,
  type Measures,
} from '../features/projections/folds/measures.js';
export { topN, type Ranked, type TopNOptions } from '../features/projections/folds/top-n.js';
export { window, type Windowed, type WindowOptions } from '../features/projections/folds/window.js';
