// After a load, the entries of an index are deferred, and its first reader would insert them all in one piece. A run
// that can pause inserts them in slices before it reads the index.

import type { Steps } from '../../platform/async/steps.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { TableStatistics } from '../../engine/views/statistics.js';
import type { Plan, Read } from './plan-types.js';
import { planWith } from './planner.js';
import { readerOf, type Run } from './run.js';

/** Plans a read, and completes the indexes that the planner counts or the plan scans. */
export function* planWithPauses(run: Run, read: Read): Steps<Plan> {
  let deferred: TableIndex | undefined;
  const statisticsOf = (name: string): TableStatistics => {
    const table = readerOf(run.view, name).statistics;
    const entries = (index: TableIndex, range: Parameters<TableStatistics['entries']>[1]): number => {
      if (index.tree.hasDeferred) deferred = index;
      return deferred === undefined ? table.entries(index, range) : 0;
    };
    return { ...table, entries };
  };
  let plan = planWith(statisticsOf, read);
  while (deferred !== undefined) {
    yield* complete(run, deferred);
    deferred = undefined;
    plan = planWith(statisticsOf, read);
  }
  for (const index of scannedIndexes(plan)) yield* completeIndex(run, read.table, index);
  return plan;
}

/** Does nothing in a run that cannot pause. */
export function* completeIndex(run: Run, table: string, name: string): Steps<void> {
  if (run.meter.runShared === undefined) return;
  const index = readerOf(run.view, table).statistics.indexes.find(({ plan }) => plan.name === name);
  if (index !== undefined) yield* complete(run, index as TableIndex);
}

function* complete({ meter }: Run, { tree }: TableIndex): Steps<void> {
  while (tree.hasDeferred) yield* meter.runShared!(() => tree.catchUp());
}

/** The indexes whose trees a plan scans. Unique lookups use a hash table, which has no deferred entries. */
function scannedIndexes(plan: Plan): readonly string[] {
  if (plan.kind === 'union') return plan.of.flatMap(scannedIndexes);
  if (plan.kind === 'join') return scannedIndexes(plan.lookup);
  return plan.kind === 'scan' && !plan.isUnique ? [plan.index] : [];
}
