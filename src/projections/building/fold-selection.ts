import type { BatchSelection } from '../../log/history/batch-selection.js';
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
