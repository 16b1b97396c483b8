// Where an erasure has removed versions of a projection's rows, the log has no rows, so its changes look like deletions
// and inserts. Row histories and diffs leave out those that never happened, and warn. See ADR 112.

import type { AnyRowChange } from '../../engine/history/row-history.js';
import type { AnyChange } from '../../log/batch.js';
import type { OffsetRange } from '../../log/history/archive.js';
import { show } from '../../platform/errors.js';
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

export function historyWithoutRemovals(
  parts: ProjectionParts,
  table: string,
  range: OffsetRange,
  changes: readonly AnyRowChange[],
): readonly AnyRowChange[] {
  const real = changes.filter((change) => !isRemoval(parts, table, change));
  const projection = ownerOf(parts.settings.projections, table);
  const isIncomplete =
    projection !== undefined && parts.projectionPast.incomplete.has(projection, range.from - 1, range.to);
  if (isIncomplete || real.length < changes.length) warn(parts, 'history', table, projection);
  return real;
}

/** Leaves out the rows that an incomplete end of a diff lacks, since they may have existed there. */
export function diffWithoutRemovals(
  parts: ProjectionParts,
  ends: readonly [from: number, to: number],
  changes: readonly AnyChange[],
): readonly AnyChange[] {
  // A recomputed past has no incomplete states.
  if (ends[0] === ends[1] || parts.settings.projectionPast === 'recomputed') return changes;
  let certain = changes;
  for (const { name, tables } of parts.settings.projections) {
    const [atStart, atEnd] = ends.map((offset) => parts.projectionPast.incomplete.has(name, offset));
    if (!atStart && !atEnd) continue;
    const isDoubtful = { insert: atStart, update: false, delete: atEnd };
    certain = certain.filter(({ table, kind }) => !(tables.has(table) && isDoubtful[kind]));
    for (const table of tables.keys()) warn(parts, 'diff', table, name);
  }
  return certain;
}

function warn({ settings }: ProjectionParts, method: 'history' | 'diff', table: string, projection?: string): void {
  const text = `\`${method}\` may lack changes of ${show(table)}, because an erasure has removed versions of its rows`;
  settings.warn(
    'HistoryIncomplete',
    { path: method, table, ...(projection !== undefined && { projection }) },
    () => text,
  );
}
