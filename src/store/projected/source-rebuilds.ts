// How a background projection follows the rebuild of a projection that it reads.
// See src/projections/README.md#background-projections.

import { applyChange } from '../../engine/tables/apply-batch.js';
import type { Correction, FollowerErasures } from '../../corrections/erasure/refolding/follower-erasure.js';
import { isErasing, stampWithSources, whenNotErasing } from '../../corrections/erasure/refolding/followers.js';
import { forEachInSlices } from '../../corrections/erasure/storage/history.js';
import type { AnyBatch } from '../../log/batch.js';
import { projectionStatus, versionEntry } from '../../log/system-catalog/projection-versions.js';
import { compactedError } from '../../log/position.js';
import { isFoldError } from '../../projections/building/fold-retry.js';
import { batchOfChanges, insertBatches, tablesForFollower } from '../../projections/building/standalone-projection.js';
import type { Revision } from '../../projections/building/standalone-projection.js';
import { replaceRows } from '../../projections/building/table-replacement.js';
import { unlistedRows } from '../../projections/building/whole-rebuild.js';
import { NO_FIRST_BATCHES, warnOfKeptReader } from '../../projections/chains/kept-readers.js';
import { sourceBatches, upstreamIn } from '../../projections/chains/source-batches.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { canBuild, emptyState } from '../../projections/new-build.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { FullParts } from '../full-parts.js';
import { upstreamEntries, type ProjectedStart } from './projection-start.js';

/** Folds a batch like any other. */
const NO_REVISION: Revision = { before: (_, batch) => batch, after: ({ engine }) => engine.changes(changeOf) };

/** The name of the upstream projection that a batch rebuilds, if any. */
export function rebuiltSource(source: FullParts, reader: ProjectionDefinition, batch: AnyBatch): string | undefined {
  const { offset, sequences } = batch;
  if (sequences === undefined || offset === 1) return undefined;
  return upstreamIn(source, reader).find(({ name }) => projectionStatus(sequences, name) === 'current')?.name;
}

/** True if a batch was committed during an upstream projection's online build. It is folded after that build. */
export function awaitsSource({ source, older }: ProjectedStart, reader: ProjectionDefinition, offset: number): boolean {
  if (source.settings.rebuild !== 'online' || reader.from === 'rows') return false;
  const stale = source.projectionPast.stale.at(offset);
  if (stale.length === 0) return false;
  return upstreamIn(source, reader).some(({ name }) => stale.includes(name)) && canBuild(source, older, reader);
}

/**
 * Builds a projection again up to a batch that rebuilds an upstream projection, and returns that batch's correction.
 * Returns undefined if the store was erased or restored meanwhile, or the projection has closed; `'rebuild'` if a fold
 * fails and the projection may park batches, which only a build of its own can do.
 */
export async function correctionAfterRebuild(
  start: ProjectedStart,
  definition: ProjectionDefinition,
  batch: AnyBatch,
  { hasRefoldedSources }: FollowerErasures,
): Promise<Correction | 'rebuild' | undefined> {
  const { source, older, parts, policy } = start;
  if (isErasing(source)) return whenNotErasing(source).then(() => undefined);
  const stamp = stampWithSources(source);
  // If an erasure has refolded the copies of the sources, replace them too: the batch's changes fit only stored rows.
  const replaced = [...definition.tables.keys(), ...(hasRefoldedSources ? definition.sources.keys() : [])];
  const isObsolete = (): boolean => !stamp.isValid || source.retained.isErasing || !parts.streams.isOpen;
  let revision = NO_REVISION;
  try {
    if (canBuild(source, older, definition)) revision = await refold(start, definition, batch, replaced);
    else if (start.progress.hasDeferred) throw compactedError(source.retained, 1);
    else
      warnOfKeptReader(source.settings.warn, definition, rebuiltSource(source, definition, batch)!, NO_FIRST_BATCHES);
  } catch (error) {
    if (isObsolete()) return undefined;
    if (policy.parkedMax > 0 && isFoldError(error)) return 'rebuild';
    throw error;
  }
  if (isObsolete()) return undefined;
  start.progress.hasDeferred = false;
  // The version marks the batch as a rebuild for the projections that follow this one.
  const sequences = Object.fromEntries([versionEntry(definition), ...upstreamEntries(source, definition)]);
  return { ...revision, sequences: () => sequences };
}

/** @param replaced the tables that get the newly folded rows */
async function refold(
  start: ProjectedStart,
  definition: ProjectionDefinition,
  rebuild: AnyBatch,
  replaced: readonly string[],
): Promise<Revision> {
  const { source, older, parts } = start;
  const state = emptyState(source, definition, tablesForFollower(definition, source.engine));
  const last = rebuild.offset;
  const batches =
    definition.from === 'log' ? sourceBatches(source, older, definition, last) : rowsAfter(start, definition, rebuild);
  try {
    await forEachInSlices(batches, (batch) => {
      parts.streams.checkOpen();
      source.transactions.forbidDuring(() => state.buildFold(batch));
    });
  } finally {
    state.unsubscribe();
  }
  return {
    ...NO_REVISION,
    before(tx, batch) {
      const { engine } = tx;
      for (const change of batch.changes) if (definition.sources.has(change.table)) applyChange(engine, last, change);
      for (const name of replaced) replaceRows(tx, engine.tables.get(name)!, state.engine.tables.get(name)!);
      return batchOfChanges([], batch);
    },
  };
}

/** Batches that insert the rows which a projection's copies of its sources will have after the next batch. */
function* rowsAfter({ parts }: ProjectedStart, { sources }: ProjectionDefinition, next: AnyBatch): Generator<AnyBatch> {
  for (const name of sources.keys()) {
    const copy = parts.engine.tables.get(name)!;
    const written = next.changes.flatMap(({ table, after }) => (table === name && after !== undefined ? [after] : []));
    yield* insertBatches(copy, [...unlistedRows(copy, next.changes), ...written], next);
  }
}
