import type { AnyBatch } from '../../log/batch.js';
import { takeReplaced } from '../../log/system-catalog/projection-dependencies.js';
import {
  forgetVersion,
  isCurrentIn,
  projectionStatus,
  storedVersion,
  versionEntry,
} from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** What a snapshot says about projections. */
export interface SnapshotVersions {
  sequences: Sequences;
  /** The tables that it contains. */
  readonly tables: ReadonlySet<string>;
}

/**
 * The tables of a projection, and those of other projections that it reads. If stored rows of such a source cannot be
 * read, its rebuild inserts all rows, and this projection would fold them a second time.
 */
export function derivedTablesOf(
  { tables, sources }: ProjectionDefinition,
  all: readonly ProjectionDefinition[],
): readonly string[] {
  return [...tables.keys(), ...[...sources.keys()].filter((name) => all.some((one) => one.tables.has(name)))];
}

/**
 * The projections that pass a test, and those that read their tables, directly or not.
 *
 * @param all sorted so that each comes after those whose tables it reads
 */
export function withReaders(
  all: readonly ProjectionDefinition[],
  test: (one: ProjectionDefinition) => boolean,
): readonly ProjectionDefinition[] {
  const found: ProjectionDefinition[] = [];
  for (const one of all) if (test(one) || found.some((source) => reads(one, source))) found.push(one);
  return found;
}

/**
 * The projections whose tables a group reads, directly or not, and does not write itself.
 *
 * @param all sorted as for `withReaders`; the result has the same order
 * @param isIncluded returns false for a projection at which the search ends
 */
export function upstreamOf(
  all: readonly ProjectionDefinition[],
  group: readonly ProjectionDefinition[],
  isIncluded: (one: ProjectionDefinition) => boolean = () => true,
): readonly ProjectionDefinition[] {
  const wanted = new Set(inputTablesOf(group));
  const found: ProjectionDefinition[] = [];
  for (const one of all.toReversed()) {
    if (![...one.tables.keys()].some((name) => wanted.has(name)) || !isIncluded(one)) continue;
    found.unshift(one);
    for (const name of one.sources.keys()) wanted.add(name);
  }
  return found;
}

/** The tables that a group of projections reads, and does not write itself. */
export function inputTablesOf(group: readonly ProjectionDefinition[]): readonly string[] {
  const sources = group.flatMap((one) => [...one.sources.keys()]);
  return sources.filter((name) => !group.some(({ tables }) => tables.has(name)));
}

/** True for a projection from rows that stands between two with `from: 'retained'`, and so starts where they do. */
export function linksRetained(
  all: readonly ProjectionDefinition[],
  rebuilt: ProjectionDefinition,
  reader: ProjectionDefinition,
): boolean {
  if (reader.from !== 'rows' || !rebuilt.mayStartAtSnapshot) return false;
  return withReaders(all, (one) => one === reader).some(({ mayStartAtSnapshot }) => mayStartAtSnapshot);
}

/** For state machines: the readers that folding the changes of `rebuilt` would not correct. */
export function readersToRebuild(
  all: readonly ProjectionDefinition[],
  rebuilt: ProjectionDefinition,
): readonly ProjectionDefinition[] {
  const chain = withReaders(all, (one) => one === rebuilt);
  const missesChanges = ({ sources, changes }: ProjectionDefinition): boolean =>
    [...sources.keys()].some((name) => !changes.has(name) && chain.some(({ tables }) => tables.has(name)));
  return chain.filter((one) => one !== rebuilt && (one.from === 'log' || missesChanges(one)));
}

function reads({ sources }: ProjectionDefinition, { tables }: ProjectionDefinition): boolean {
  return [...tables.keys()].some((name) => sources.has(name));
}

/**
 * Returns the name of the projection that a batch rebuilds; undefined for other batches.
 *
 * @example
 * ```ts ignore it needs a store
 * const projection = rebuiltBy(store.batch(store.head));
 * ```
 */
export function rebuiltBy({ meta, sequences }: Pick<AnyBatch, 'meta' | 'sequences'>): string | undefined {
  if (sequences === undefined) return undefined;
  const name = meta['projection'];
  return typeof name === 'string' && projectionStatus(sequences, name) === 'current' ? name : undefined;
}

/** For the batch of a rebuild that has begun with the rows of an earlier state: the offset of that state. */
export function startOfBuild({ meta }: Pick<AnyBatch, 'meta'>): number | undefined {
  return typeof meta['after'] === 'number' ? meta['after'] : undefined;
}

/** Corrects the versions in a loaded snapshot, so that a projection has one only if its stored tables are usable. */
export function settleVersions(state: SnapshotVersions, projections: readonly ProjectionDefinition[]): void {
  adoptReplacedTables(state, projections);
  forgetMissingTables(state, projections);
}

/**
 * Removes the versions of projections whose tables the snapshot does not contain. That happens if it was made by a
 * store without these projections, on a log that had them.
 */
function forgetMissingTables(state: SnapshotVersions, projections: readonly ProjectionDefinition[]): void {
  const missing = projections.filter((one) =>
    derivedTablesOf(one, projections).some((name) => !state.tables.has(name)),
  );
  if (missing.length === 0) return;
  const sequences = new Map(state.sequences);
  for (const { name } of missing) forgetVersion(sequences, name);
  state.sequences = sequences;
}

/**
 * After a restore to before a rebuild, the state may record only the version that later replaced the tables. A
 * projection from the log with a lower version adopts them: the restored log lacks the first batches for a rebuild.
 */
function adoptReplacedTables(state: SnapshotVersions, projections: readonly ProjectionDefinition[]): void {
  // Remove the marks of replaced tables: they apply only to this state, and must not reach later snapshots.
  const others = new Map(state.sequences);
  const replaced = takeReplaced(others);
  const adopted = projections.filter(
    ({ name, version, from }) => from === 'log' && version < (replaced.get(name) ?? 0),
  );
  if (replaced.size > 0) state.sequences = new Map([...adopted.map(versionEntry), ...others]);
}

/** Refuses a state that was not made by these versions of the projections. @throws `ProjectionStale` */
export function refuseOutdated(projections: readonly ProjectionDefinition[], sequences: Sequences): void {
  for (const { name, version } of projections) {
    if (isCurrentIn(sequences, { name, version })) continue;
    const found = storedVersion(sequences, name);
    const what = found === undefined ? 'does not contain' : `contains version ${found} of`;
    const missed = projectionStatus(sequences, name) === 'missed' ? ', whose tables have missed batches' : '';
    throw new MemoirError(
      'ProjectionStale',
      `the state ${what} the projection ${name}${missed}, and version ${version} is needed: ` +
        'open it with the old version and call `rebuild`, or open the store on its log, which rebuilds it',
      { projection: name },
    );
  }
}
