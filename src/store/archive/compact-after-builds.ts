import { compact } from '../../core/writes.js';
import { offsetOf, type Position } from '../../log/position.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';

/**
 * Implements `compact`, which waits while a verification or a build needs the oldest batches. The log does not record
 * the offset meanwhile, because after a restart, the projection could then never be built.
 */
export function compactAfterBuilds(parts: FullParts, before: number | Position): void {
  const { rebuilds, retained, log, settings } = parts;
  const { retainedFrom } = retained;
  const offset = offsetOf(log, before);
  if (offset > log.head + 1 || !rebuilds.needsOldestBatches(retainedFrom)) return compact(parts, before);
  const position = { offset, lineage: log.lineage };
  rebuilds
    .waitForOldestBatches(retainedFrom)
    .then(() => compact(parts, position))
    .catch((cause: unknown) => {
      const message =
        `compact(${offset}) has waited for the build of a projection, and has deleted nothing. Call it again after ` +
        `waitForRebuilds(). The cause: ${messageOf(cause)}`;
      settings.onError(new MemoirError('ProjectionStale', message, { requested: offset, cause }));
    });
}
