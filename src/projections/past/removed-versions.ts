// Where an erasure has removed versions of a projection's rows, the log has no rows, so its changes look like deletions
// and inserts. Row histories are refused there. See src/corrections/erasure/README.md#recorded-row-versions.

import type { AnyRowChange } from '../../engine/history/row-history.js';
import type { OffsetRange } from '../../log/history/archive.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { ProjectionParts } from '../projections-feature.js';
import { ownerOf } from './refusals.js';

/** True if a logged deletion only marks where an erasure has removed versions of the row. */
export function isRemoval(
  { engine, projectionPast }: ProjectionParts,
  table: string,
  { kind, offset }: Pick<AnyRowChange, 'kind' | 'offset'>,
): boolean {
  // The changes up to a boundary are recomputed, so their deletions are real.
  if (kind !== 'delete' || offset <= (projectionPast.boundaries.get(table) ?? 0)) return false;
  const aliases = engine.tables.get(table)?.definition.aliases ?? [];
  return [table, ...aliases].some((name) => projectionPast.incomplete.hasRemovals(name, offset));
}

/** @throws `ProjectionStale` if an erasure has removed versions of the table's rows from the range */
export function refuseRemovedHistory(
  parts: ProjectionParts,
  table: string,
  { from, to }: OffsetRange,
  changes: readonly Pick<AnyRowChange, 'kind' | 'offset'>[],
): void {
  const projection = ownerOf(parts.settings.projections, table);
  const isIncomplete = projection !== undefined && parts.projectionPast.incomplete.has(projection, from - 1, to);
  if (!isIncomplete && !changes.some((change) => isRemoval(parts, table, change))) return;
  const message =
    `the history of ${show(table)} is incomplete in this range, because an erasure has removed versions of its rows: ` +
    'pass `{ from: store.lastErasure + 1 }`';
  throw new MemoirError('ProjectionStale', message, { table, ...(projection !== undefined && { projection }) });
}
