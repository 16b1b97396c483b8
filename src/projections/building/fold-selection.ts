import type { AnyBatch } from '../../log/batch.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { inputTablesOf } from './projection-versions.js';

/**
 * What a group of projections needs of the log. It always includes `id` and `meta`, which every fold can read.
 *
 * @param copiesSources false if the build has no copies of its sources, and so needs only the changes that it folds
 */
export function selectionOf(group: readonly ProjectionDefinition[], copiesSources: boolean): BatchSelection {
  const inputs = [...new Set(inputTablesOf(group))];
  const folded = inputs.filter((table) => group.some(({ changes }) => changes.has(table)));
  const tables = copiesSources ? inputs : folded;
  return {
    tables,
    events: [...new Set(group.flatMap(({ events }) => [...events.keys()]))],
    withoutBefore: tables.filter((table) => !folded.includes(table)),
  };
}

/** Returns a function that reads the selected parts of a batch synchronously, from memory or the stored log. */
export function selectiveReader(log: RetainedLog, selection: BatchSelection): (offset: number) => AnyBatch {
  const reader = log.reader(SYNC, undefined, selection);
  return (offset) => reader.find?.(offset) ?? runStepsNow(reader.at(offset));
}
