import type { IndexedLog } from '../../log/stored/indexed-log.js';
import { isCompacted } from '../../log/position.js';
import type { Keep } from '../../log/retention/retention-options.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { FullParts } from '../full-parts.js';

/** What a store lets its log retain. Only `retain` sets a limit, whichever release has created the log. */
export function retentionOf({ retain }: FullParts['settings']): Keep {
  return retain ?? 'all';
}

/**
 * The oldest stored batch that is within all limits. Ages count from the newest batch, as they do in memory.
 *
 * @param indexed needed for a limit of bytes
 */
export function* firstWithin(
  limits: Keep,
  { retained, retention }: FullParts,
  indexed: IndexedLog | undefined,
  pacer: Pacer,
): Steps<number> {
  const { retainedFrom, head } = retained;
  if (limits === 'all') return retainedFrom;
  const { batches = Infinity, ageMs = Infinity, bytes = Infinity } = limits;
  const counted = Math.max(retainedFrom, head + 1 - batches);
  const isSmallEnough = (offset: number): boolean => indexed === undefined || indexed.bytesFrom(offset) <= bytes;
  const first = bytes === Infinity ? counted : binarySearch(counted, head + 1, isSmallEnough);
  if (ageMs === Infinity) return first;
  try {
    return Math.max(first, 1 + (yield* retained.offsetAt(retention.times.newest - ageMs - 1, pacer)));
  } catch (error) {
    // No batch is that old.
    if (isCompacted(error)) return first;
    throw error;
  }
}
