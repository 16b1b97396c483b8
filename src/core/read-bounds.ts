// Converts the bounds of a read to offsets. A Date that selects a state means the state at that time. As the start of a
// range, it means the first batch at or after it; as the end, the last batch at or before it.

import type { OffsetRange } from '../log/history/archive.js';
import { compactedError, offsetOf, timeOfBound, type Bound } from '../log/position.js';
import type { RetainedLog } from '../log/history/retained-log.js';
import type { Steps } from '../platform/async/steps.js';
import { MemoirError } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { ViewFactory } from '../engine/views/view-factory.js';
import type { BodyReads } from './body-reads.js';
import type { OutcomeRules } from './outcome-rules.js';

interface Parts {
  readonly retained: RetainedLog;
  readonly views: ViewFactory;
  /** If set, the bounds of a read inside a body can select pending batches. */
  readonly bodyReads?: BodyReads;
}

interface StartParts extends Pick<Parts, 'retained'> {
  readonly settings: { readonly rules: OutcomeRules };
  readonly transactions: { readonly isRunning: boolean };
}

/** True inside a command under the rules of version 0, where an incomplete history is returned instead of refused. */
export function allowsIncomplete({ settings, transactions }: Omit<StartParts, 'retained'>): boolean {
  return settings.rules.version < 1 && transactions.isRunning;
}

/** The first batch of a read without `from`. @throws `OffsetCompacted` unless the whole log can be read */
export function defaultStart(
  parts: StartParts,
  method: 'history' | 'steps' | 'firstWhere' | 'timeline',
  pacer: Pacer,
): number {
  const { retained } = parts;
  const floor = retained.floorFor(pacer);
  if (floor === 1 || allowsIncomplete(parts)) return floor;
  const error = compactedError(retained, 1, floor);
  // `firstWhere` begins with a state, which is the one before the oldest batch.
  const from = method === 'firstWhere' ? 'store.retainedFrom - 1' : 'store.retainedFrom';
  const message = `\`${method}\` needs the whole log, unless you pass \`{ from: ${from} }\`: ${error.message}`;
  throw new MemoirError('OffsetCompacted', message, { requested: 1, floor, head: retained.head });
}

/** Resolves a bound that selects a state or ends a range. @throws `OffsetInvalid`, `OffsetCompacted` */
export function* offsetUntil({ retained, views, bodyReads }: Parts, bound: Bound, pacer: Pacer): Steps<number> {
  if (!(bound instanceof Date)) return offsetOf(retained, bound);
  return bodyReads?.visible(bound).at(-1)?.batch.offset ?? (yield* views.offsetAt(bound, pacer));
}

/** Resolves the start of a range to an offset. For a Date after all batches, returns the head plus 1. */
export function* offsetSince(parts: Parts, bound: Bound, pacer: Pacer): Steps<number> {
  if (!(bound instanceof Date)) return offsetOf(parts.retained, bound);
  return 1 + (yield* offsetUntil(parts, new Date(timeOfBound(bound) - 1), pacer));
}

/**
 * The batches between two bounds, of which at least one is a Date; undefined if there are none. If both bounds are
 * given and `from` is later than `to`, the range runs backward.
 */
export function* datedRange(
  parts: Parts,
  { from, to }: { readonly from?: Bound | undefined; readonly to?: Bound | undefined },
  pacer: Pacer,
): Steps<OffsetRange | undefined> {
  const { retained } = parts;
  const first = Math.max(1, yield* offsetSince(parts, from ?? retained.floorFor(pacer), pacer));
  const last = yield* offsetUntil(parts, to ?? parts.bodyReads?.head ?? retained.head, pacer);
  if (first <= last) return { from: first, to: last };
  if (from === undefined || to === undefined) return undefined;
  const newest = yield* offsetUntil(parts, from, pacer);
  const oldest = Math.max(1, yield* offsetSince(parts, to, pacer));
  // If one bound is an offset and the other a Date, a backward range must span more than one batch.
  const isBackward = from instanceof Date && to instanceof Date ? newest >= oldest : newest > oldest;
  return isBackward ? { from: newest, to: oldest } : undefined;
}
