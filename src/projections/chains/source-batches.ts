// The input of a background projection that reads other projections.

import type { StoreWriter } from '../../core/store-writer.js';
import { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import { compactedError } from '../../log/position.js';
import { correctionOffset, erasureOffset } from '../../log/system-catalog/erasures.js';
import { recordsProjection } from '../../log/system-catalog/kinds.js';
import { SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { pinInput } from '../building/pin-input.js';
import { upstreamOf } from '../building/projection-versions.js';
import { StandaloneProjection } from '../building/standalone-projection.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { newBuild } from '../new-build.js';
import type { ProjectionParts } from '../projections-feature.js';
import { alignWithStore } from './chained-build.js';
import { awaitsRebuild, Upstream, withUpstream } from './upstream.js';

type Older = Pick<StoreWriter, 'readOlder'> | undefined;

/** The projections of a store that a background projection reads, directly or not. */
export function upstreamIn(source: ProjectionParts, definition: ProjectionDefinition): readonly ProjectionDefinition[] {
  const all = source.projector?.definitions ?? [];
  // A background projection also passes on its copies of its own sources.
  if (source.settings.isFollower === true) return all;
  return upstreamOf(all, [definition]);
}

/**
 * Searches the batches in memory for a rebuild or an erasure, before which the logged rows of upstream projections can
 * differ from a new fold. Yields true if it finds one, and undefined for other batches.
 */
export function* findUpstreamChange(
  source: ProjectionParts,
  reader: ProjectionDefinition,
): Generator<true | undefined> {
  const { retained: log, metadata } = source;
  const upstream = upstreamIn(source, reader);
  if (upstream.length === 0 || log.head === 0) return;
  const isErased = (erasureOffset(metadata.sequences) ?? correctionOffset(metadata.sequences)) !== undefined;
  if (isErased || upstream.some((one) => awaitsRebuild(source, one))) return yield true;
  // Skip the first batch, which records the version of every projection without being a rebuild.
  for (let offset = log.head; offset > 1; offset--) {
    const sequences = log.find(offset)?.sequences;
    if (sequences !== undefined && upstream.some(({ name }) => recordsProjection(sequences, name))) return yield true;
    yield undefined;
  }
}

/**
 * The batches of a store up to `last`, with newly folded changes of the projections that `reader` reads.
 *
 * @throws (rejects) `OffsetCompacted`; `WaitAborted` after an erasure or a restore
 */
export async function* sourceBatches(
  source: ProjectionParts,
  older: Older,
  reader: ProjectionDefinition,
  last: number,
): AsyncGenerator<AnyBatch, void, undefined> {
  const { retained: log, settings, transactions } = source;
  let next = 1;
  const release = pinInput(source, `the projection ${reader.name}`, () => next);
  try {
    const upstream = await verifiedUpstream(source, older, reader);
    const inMemory = log.floor === 1 ? log.read(1, last) : undefined;
    const batches =
      settings.isFollower === true ? (older?.readOlder(last) ?? inMemory) : (inMemory ?? older?.readOlder(last));
    if (batches === undefined) throw compactedError(log, 1);
    for await (const batch of batches) {
      if (batch.offset > last) return;
      yield upstream === undefined ? batch : transactions.forbidDuring(() => upstream.convert(batch));
      next = batch.offset + 1;
    }
  } finally {
    release();
  }
}

/** A stream of batches cannot start over, so a first pass finds the upstream projections that can be folded again. */
function verifiedUpstream(source: ProjectionParts, older: Older, definition: ProjectionDefinition) {
  return withUpstream(source, [definition], async (upstream) => {
    if (upstream === undefined) return undefined;
    const { settings } = source;
    const state = new StandaloneProjection({ engine: new Engine(new Map()), definition, group: [], settings });
    state.upstream = upstream;
    const build = newBuild(source, older, state, { sliceMs: SLICE_MS });
    await build.begin();
    await alignWithStore(source, build, upstream, false);
    return new Upstream(source, upstream.definitions);
  });
}
