// With `rebuild: 'online'`, memoir 0.13 marked projections as stale when it activated a release, and built them later.
// Replaying its entries must set the same marks. See src/fsm/README.md#the-upgrade-from-013.

import { obstaclesOf } from '../building/obstacles.js';
import { isCurrentIn, missedEntry, storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { MemoirError } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { DependencyRecord, type DependencySources } from '../building/dependency-record.js';
import { readersToRebuild, withReaders } from '../building/projection-versions.js';

/**
 * Marks the projections that need a build from the log as stale, with the projections that read them, and returns them.
 * A state that has these marks stays as it is.
 *
 * @param skipped the option `skipBackfill`
 * @throws `ProjectionStale` if one of the readers has rows that a build would not reproduce
 */
export function deferBuilds(
  state: { sequences: Sequences },
  settings: DependencySources & { readonly projections: readonly ProjectionDefinition[] },
  skipped: readonly string[],
): readonly ProjectionDefinition[] {
  const { projections: all } = settings;
  const { sequences } = state;
  const recordOf = (one: ProjectionDefinition) => new DependencyRecord(one, settings);
  const isMarked = (one: ProjectionDefinition): boolean =>
    storedVersion(sequences, one.name) === one.version && !isCurrentIn(sequences, one);
  // Count only changes that invalidate rows: the source text of callbacks can differ between builds of one release.
  const hasChanged = (one: ProjectionDefinition): boolean => recordOf(one).invalidates(sequences);
  const keepsRows = (one: ProjectionDefinition): boolean =>
    isCurrentIn(sequences, one)
      ? obstaclesOf(one, sequences).length > 0
      : one.from === 'log' && skipped.includes(one.name) && !isMarked(one);
  // The conversion itself rebuilds projections from rows, but that does not correct all of their readers.
  const outdated = all
    .filter(hasChanged)
    .flatMap((one) => (one.from === 'log' || isMarked(one) ? one : readersToRebuild(all, one)));
  const deferred = withReaders(all, (one) => outdated.includes(one) && !keepsRows(one));
  const kept = deferred.find(keepsRows);
  if (kept !== undefined) throw keptReaderError(kept);
  state.sequences = new Map([...sequences, ...deferred.flatMap((one) => [...recordOf(one).entries, missedEntry(one)])]);
  return deferred;
}

function keptReaderError({ name: projection, keepRows }: ProjectionDefinition): MemoirError {
  const message =
    `the projection ${projection} has rows that \`skipBackfill\` or an erasure keeps, and they would miss batches ` +
    'while its source is rebuilt. To rebuild it too, raise its `version`, and leave it out of `skipBackfill`';
  const hint = keepRows ? '`keepRows: true` keeps rows, too' : undefined;
  return errorWithHint('ProjectionStale', message, { projection }, hint);
}
