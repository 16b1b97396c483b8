import type { AnyBatch } from '../../log/batch.js';
import { offsetOfGeneratedId } from './generated-id.js';
import type { StoreMetadata } from './store-metadata.js';

/** Finds batches by their offset. */
export interface BatchSource {
  find(offset: number): AnyBatch | undefined;
}

/** The only offset at which the log can have the batch of a transaction id. */
export function offsetOfId(id: string, metadata: StoreMetadata): number | undefined {
  return metadata.find(id)?.offset ?? offsetOfGeneratedId(id);
}

/**
 * The batch of a transaction id. If `batches` does not have it, but the id is still remembered, the batch has only its
 * id, offset and time.
 */
export function findBatch(id: string, metadata: StoreMetadata, batches: BatchSource): AnyBatch | undefined {
  const known = metadata.find(id);
  const offset = offsetOfId(id, metadata);
  if (offset === undefined) return undefined;
  const batch = batches.find(offset) ?? metadata.newest;
  if (batch?.offset === offset && batch.id === (known?.id ?? id)) return batch;
  return known && { ...known, meta: metadata.metaOf(offset), changes: [], events: [] };
}
