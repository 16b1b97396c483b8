import type { ByteLog, LogPlan } from '../../log/byte-log.js';
import type { IndexableLog, IndexedLog } from '../../log/stored/indexed-log.js';
import { isCompacted } from '../../log/position.js';
import type { Keep } from '../../log/retention/retention-options.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { FullParts } from '../full-parts.js';
import { recordBeyond } from './recorded-retention.js';

/** What decides the retention of a log if the options of the store do not. */
export interface LogDefaults {
  readonly log: ByteLog & IndexableLog;
  readonly plan: LogPlan;
}

/** What a log retains; `window` stands for the batches in memory. */
export function retentionOf(
  { retain, keep }: FullParts['settings'],
  { streams }: FullParts['metadata'],
  { log, plan }: LogDefaults,
): Keep | 'window' {
  if (retain !== undefined) return retain;
  if (log.history === 'all' || (log.history === 'kept' && plan.snapshotEvery === undefined)) return 'all';
  // Lift the default limit of an older release's folder once it has event streams: a decider needs all events.
  if (log.markKept !== undefined && streams.size > 0) return 'all';
  return recordBeyond(keep, log) ?? keep;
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
