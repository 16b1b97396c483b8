import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';

/** The projections whose stored rows are up to date. The others are rebuilt, or reported for changed dependencies. */
export function keptProjections({
  projector,
  metadata,
  projectionPast,
}: ProjectionParts): readonly ProjectionDefinition[] {
  if (projector === undefined) return [];
  const stale = projector.stale(metadata.sequences);
  return projector.definitions.filter((one) => !stale.includes(one) && projectionPast.atHead.isUpToDate(one.name));
}
