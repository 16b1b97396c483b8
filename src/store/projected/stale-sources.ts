import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { refusalOf, type CheckTable } from '../../projections/past/refusals.js';
import type { FullParts } from '../full-parts.js';

/**
 * Makes reads of a background projection throw `ProjectionStale` while a stored projection that it reads is stale, as
 * when another release writes the log. Stale ranges that have ended are ignored, so reads work during a build.
 */
export function refuseStaleSources(
  { projectionPast, rebuilds }: FullParts,
  source: FullParts,
  { sources, from }: ProjectionDefinition,
): void {
  const derived = [...sources.keys()].filter((name) => source.settings.derivedTables.has(name));
  if (derived.length === 0) return;
  rebuilds.follow(source.rebuilds);
  const checkSources: CheckTable = (_table, offset) => {
    for (const name of derived) source.projectionPast.checkUpToDate(name, offset);
  };
  projectionPast.restrict((ownCheck) => (table, offset) => {
    ownCheck(table, offset);
    for (const name of derived) source.refusedReads.check(name);
    if (refusalOf(checkSources, table, source.log.head) !== undefined) checkSources(table, offset);
    // The projection has skipped the batches of an online build.
    else if (from === 'log' && source.settings.rebuild === 'online')
      for (const name of derived) source.projectionPast.stale.check(name, offset);
  });
}
