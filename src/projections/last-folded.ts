import { storedVersion } from '../log/system-catalog/projection-versions.js';
import type { StandaloneProjection } from './building/standalone-projection.js';
import type { ProjectionParts } from './projections-feature.js';
import { copyRows } from '../engine/tables/copy-rows.js';
import type { PinnedState } from '../engine/views/view.js';

/**
 * Loads the last state in which a projection was up to date, so that only the batches after it need to be folded. That
 * is how a projection continues if the log no longer has its first batches.
 *
 * @returns the offset of that state; undefined if there is none
 * @throws `ProjectionStale` if its rows cannot be reconstructed
 */
export function loadLastFolded(
  parts: ProjectionParts,
  { definition, engine, group, upstream }: StandaloneProjection,
): number | undefined {
  // Other projections in the same build need the first batches.
  if (group.length > 1 || upstream !== undefined) return undefined;
  const { projectionPast, retention, reconstruction, allMetadata } = parts;
  const { name, version } = definition;
  const offset = projectionPast.atHead.firstMissed(name) - 1;
  const found = storedVersion(allMetadata.at(-1)!.sequences, name);
  if (found !== version || !(offset > 0) || offset < parts.retained.floor - 1) return undefined;
  const past: Pick<PinnedState, 'tables' | 'version' | 'checkTable'> =
    projectionPast.sourceOf(offset) === 'memory'
      ? { tables: parts.engine.tables, version: retention.versions.at(offset) }
      : reconstruction.stateAt(offset);
  for (const table of definition.tables.keys()) past.checkTable?.(table);
  copyRows(past.tables, past.version, engine);
  return offset;
}
