import type { AnyBatch, AnyChange } from '../log/batch.js';
import type { ProjectionDefinition } from './definition/projection.js';
import { foldError } from './building/fold-retry.js';
import { tablesForFollower, type StandaloneProjection } from './building/standalone-projection.js';
import type { StoreWriter } from '../core/store-writer.js';
import { emptyState, hasWholeLog } from './new-build.js';
import type { ProjectionParts } from './projections-feature.js';
import { projectedBatch } from './projected-batch.js';
import { sourceBatches } from './chains/source-batches.js';

/** Reads batches that a store no longer has in memory. */
export type OlderBatches = Pick<StoreWriter, 'readOlder'>;

/**
 * The batches of a projection that follows a store, from the first one to `last`. Its own log begins where it was
 * built, so they are folded again from those of the store.
 *
 * @param parkedMax 0 if a failing fold must end the batches with its error
 * @returns undefined if the store does not have its first batches any more
 */
export function refoldedBatches(
  source: ProjectionParts,
  older: OlderBatches | undefined,
  definition: ProjectionDefinition,
  last: number,
  parkedMax: number,
): AsyncIterable<AnyBatch> | undefined {
  if (!hasWholeLog(source.retained, older)) return undefined;
  const state = emptyState(source, definition, tablesForFollower(definition, source.engine));
  return foldAll(state, sourceBatches(source, older, definition, last), parkedMax > 0);
}

async function* foldAll(
  state: StandaloneProjection,
  batches: AsyncIterable<AnyBatch>,
  maySkip: boolean,
): AsyncGenerator<AnyBatch, void, undefined> {
  try {
    for await (const batch of batches) yield folded(state, batch, maySkip);
  } finally {
    state.unsubscribe();
  }
}

/** Folds one source batch into a batch of the projection. @param maySkip true to skip it if a fold fails */
function folded(state: StandaloneProjection, batch: AnyBatch, maySkip: boolean): AnyBatch {
  let changes: readonly AnyChange[] = [];
  const take = (made: readonly AnyChange[]): void => void (changes = made);
  if (!maySkip) state.fold(batch, take);
  else if (foldError(() => state.fold(batch, take)) !== undefined) state.skip(batch, take);
  // Drop the old row versions, since nobody reads past states here.
  state.engine.trim(state.engine.version, Infinity);
  return projectedBatch(batch, changes);
}
