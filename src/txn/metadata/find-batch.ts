import type { AnyBatch } from '../../log/batch.js';
import { offsetOfGeneratedId } from './generated-id.js';
import type { StoreMetadata } from './store-metadata.js';

/** Finds batches by their offset. */
export interface BatchSource {
  find(offset: number): AnyBatch | undefined;
}

/**
 * The batch of a transaction id. If the log no longer has it, but the id is still remembered, the batch has only its
 * id, offset and time.
 */
export function findBatch(id: string, metadata: StoreMetadata, batches: BatchSource): AnyBatch | undefined {
  const known = metadata.find(id);
  const offset = known?.offset ?? offsetOfGeneratedId(id);
  if (offset === undefined) return undefined;
  const batch = batches.find(offset) ?? metadata.newest;
  if (batch?.offset === offset && batch.id === (known?.id ?? id)) return batch;
  return known && { ...known, meta: metadata.metaOf(offset), changes: [], events: [] };
}
