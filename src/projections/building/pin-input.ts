import type { ProjectionParts } from '../projections-feature.js';

/**
 * Keeps the batches that a build has yet to read, and returns a function that releases them. It leaves out those that
 * `compact` has deleted, since a pin would make them readable again while the files have them.
 *
 * @param next returns the offset of the next batch that the build reads
 */
export function pinInput({ retained, retention }: ProjectionParts, label: string, next: () => number): () => void {
  const { retainedFrom } = retained;
  return retention.pinBatches(label, () => Math.max(retainedFrom, next()));
}
