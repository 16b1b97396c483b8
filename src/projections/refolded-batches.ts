import type { AnyBatch, AnyChange } from '../log/batch.js';
import type { ProjectionDefinition } from './definition/projection.js';
import { foldError } from './building/fold-retry.js';
import { tablesForFollower, type StandaloneProjection } from './building/standalone-projection.js';
import type { StoreWriter } from '../core/store-writer.js';
import { emptyState } from './new-build.js';
import type { ProjectionParts } from './projections-feature.js';
import { projectedBatch } from './projected-batch.js';

/** Reads batches that a store no longer has in memory. */
export type OlderBatches = Pick<StoreWriter, 'readOlder'>;

/**
 * The batches of a projection that follows a store, from the first one to `last`. Its own log begins where it was
 * built, so they are folded again from those of the store.
 *
 * @returns undefined if the store does not have its first batches any more
 */
export function refoldedBatches(
  source: ProjectionParts,
  older: OlderBatches | undefined,
  definition: ProjectionDefinition,
  last: number,
): AsyncIterable<AnyBatch> | undefined {
  const { retained: log, engine } = source;
  const batches = log.floor === 1 ? log.read(1) : older?.readOlder(last);
  const state = emptyState(source, definition, tablesForFollower(definition, engine));
  return batches && foldAll(source, state, batches, last);
}

async function* foldAll(
  { retention }: ProjectionParts,
  state: StandaloneProjection,
  batches: Iterable<AnyBatch> | AsyncIterable<AnyBatch>,
  last: number,
): AsyncGenerator<AnyBatch, void, undefined> {
  let next = 1;
  const release = retention.pinBatches(`the projection ${state.definition.name}`, () => next);
  try {
    for await (const batch of batches) {
      if (batch.offset > last) return;
      yield folded(state, batch);
      next = batch.offset + 1;
    }
  } finally {
    release();
    state.unsubscribe();
  }
}

/** Folds one source batch into a batch of the projection. A failing one is skipped, as it was the first time. */
function folded(state: StandaloneProjection, batch: AnyBatch): AnyBatch {
  let changes: readonly AnyChange[] = [];
  const take = (made: readonly AnyChange[]): void => void (changes = made);
  if (state.definition.pipeline !== undefined) state.fold(batch, take);
  else if (foldError(() => state.fold(batch, take)) !== undefined) state.skip(batch, take);
  // Nobody reads the past of this state.
  state.engine.trim(state.engine.version, Infinity);
  return projectedBatch(batch, changes);
}
