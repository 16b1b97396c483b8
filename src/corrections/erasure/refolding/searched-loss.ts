import type { IncompleteRange } from '../../../log/system-catalog/incomplete-ranges.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import type { Redactor } from '../redacting/redactor.js';

/**
 * The states in which a projection lacks rows, because a search has found an erased text in their keys. Nothing can
 * replace such a row, so all states from its first version up to the correcting batch count.
 *
 * @param isWholeHistory false if the redactor has not seen the first batches, in which a row may have been written
 */
export function searchedLoss(
  { name: projection, tables }: ProjectionDefinition,
  { findings }: Redactor,
  correctedAt: number,
  isWholeHistory: boolean,
): readonly IncompleteRange[] {
  const first = Math.min(...Array.from(tables.keys(), (table) => findings.removedBySearch.get(table) ?? Infinity));
  if (first === Infinity) return [];
  const from = isWholeHistory ? first : 0;
  return from < correctedAt ? [{ projection, from, to: correctedAt - 1 }] : [];
}
