import { copyGraph } from '../../codecs/values/copy-graph.js';
import type { ReadOnlyLog } from '../../log/log.js';
import { isCompacted, offsetOf, timeOfBound, type Position } from '../../log/position.js';
import { continuesAfterErasure } from '../../log/streams/erasure-filter.js';
import { STREAM_OPTIONS, type AnyStreamOptions } from '../../log/streams/streams.js';
import { assert } from '../../platform/assert.js';
import { checkFlag, checkOptions, MemoirError, show } from '../../platform/errors.js';
import { noStartError } from '../consumers/consumer-errors.js';
import { checkConsumerName, holdLimitOf, type HoldLimit } from '../consumers/consumer-registry.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { Selection } from './selection.js';
import type { AnySubscriptionOptions } from './subscription-types.js';

export type AnyChangesOptions = Omit<AnyStreamOptions, 'from'> & AnySubscriptionOptions;

/** The checked options of a subscription. */
export interface SubscriptionSettings {
  readonly name: string | undefined;
  /** Identifies the subscription in warnings, `stats()` and `holders()`. */
  readonly label: string;
  readonly initial: boolean;
  /** True if `from` or `initial` says where the subscription starts while it has no position. */
  readonly hasStart: boolean;
  /** True if the subscriber stores its own position, and passes it as `after`. */
  readonly hasAfter: boolean;
  /** True if the position is stored, so that another process can continue from it. */
  readonly isDurable: boolean;
  readonly after: AnySubscriptionOptions['after'];
  readonly maxUnacked: number;
  readonly ackWaitMs: number;
  /** Infinity if there are no `progress` markers. */
  readonly progressEvery: number;
  readonly limit: HoldLimit;
  readonly selection: Selection;
  /** False if reloading the rows makes up for lost batches. */
  readonly needsBatches: boolean;
  /** True if a position from before an erasure in a cluster stays valid. */
  readonly continuesAfterErasure: boolean;
  /** True if out-of-order acknowledgements cause a warning, because the copy may then be wrong. */
  readonly needsOrder: boolean;
  /** The stream options. They are mutable because `locateStart` replaces a Date in `from` with an offset. */
  stream: AnyStreamOptions;
}

const OPTIONS = [
  ...STREAM_OPTIONS.filter((name) => name !== 'hold'),
  'name',
  'initial',
  'after',
  'maxUnacked',
  'anyOrder',
  'ackWaitMs',
  'holdLimit',
];

export function isSubscription(options: unknown): boolean {
  if (typeof options !== 'object' || options === null) return false;
  // The keys are tested, not their values, because `after` is undefined until a position is saved.
  return 'name' in options || 'initial' in options || 'after' in options;
}

/** True for the options of a subscription whose position is stored. */
export function isDurable(options: { readonly name?: unknown }): boolean {
  return 'after' in options || options.name !== undefined;
}

/** @throws `OptionInvalid`, `EventUnknown`, `StoreClosed` */
export function subscriptionSettings(parts: ProjectionParts, options: AnyChangesOptions): SubscriptionSettings {
  checkOptions('a subscription', options, OPTIONS);
  const { name, initial: _, anyOrder, after, maxUnacked = 1000, ackWaitMs = 30_000, holdLimit, ...rest } = options;
  const { from: given, ...stream } = copyGraph(rest);
  const from = given === 'now' ? undefined : given;
  parts.streams.firstOffset(stream);
  if (from instanceof Date) timeOfBound(from);
  else if (from !== undefined) offsetOf(parts.log, (from as Partial<Position> | null)?.offset ?? from);
  if ('name' in options) checkConsumerName(name);
  const initial = checkFlag('initial', options.initial);
  if (initial && stream.kinds !== undefined)
    throw invalid('`kinds` cannot be used with `initial`: a copy needs every change of its rows');
  if (stream.erasures === 'replicate') throw invalid('a subscription never has erased values, so it feeds no replica');
  const hasAfter = 'after' in options;
  if (hasAfter && name !== undefined && typeof after !== 'function')
    throw invalid('with `name`, `after` must be a function, since another process may move the position');
  const label = name ?? stream.label ?? 'changes()';
  const selection = new Selection(parts, stream, label);
  // `initial` copies rows, so it gives no start to a subscription that has only events.
  const hasOnlyEvents = selection.eventTypes.length > 0 && selection.tables.length === 0;
  const hasStart = given !== undefined || (initial && !hasOnlyEvents);
  if ((hasAfter || initial) && name === undefined && !hasStart) throw noStartError(undefined);
  const needsBatches = !initial || selection.eventTypes.length > 0;
  const continues = initial || continuesAfterErasure(stream);
  const start = parts.streams.committedStart(continues ? parts.streams.continuedStart(from) : from);
  return {
    name,
    label,
    selection,
    needsBatches,
    continuesAfterErasure: continues,
    needsOrder: !checkFlag('anyOrder', anyOrder) && initial,
    initial,
    hasStart,
    hasAfter,
    isDurable: isDurable(options),
    after,
    maxUnacked: checkCount('maxUnacked', maxUnacked),
    ackWaitMs: checkCount('ackWaitMs', ackWaitMs),
    progressEvery: stream.markers === true || hasAfter ? (stream.progressEvery ?? 1000) : Infinity,
    limit: holdLimitOf(parts, holdLimit),
    stream: start !== undefined && needsBatches ? { ...stream, from: start } : stream,
  };
}

function checkCount(name: string, given: number): number {
  if (Number.isSafeInteger(given) && given >= 1) return given;
  throw invalid(`${name} must be a whole number from 1, got ${show(given)}`);
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', message);
}

/** Replaces a Date in `from` by its offset, for all subscribers of the Observable. */
export async function locateStart({ streams }: ProjectionParts, settings: SubscriptionSettings, date: Date) {
  let from = 1;
  try {
    from = await streams.locate(date);
  } catch (error) {
    // If the date is compacted, so is batch 1. Start there, so that only a subscriber without a saved position fails.
    if (!isCompacted(error)) throw error;
  }
  settings.stream = { ...settings.stream, from };
}

/** The position before the first batch of a subscriber that has no position yet. */
export function firstPosition({ lineage, head }: ReadOnlyLog, { stream: { from } }: SubscriptionSettings): Position {
  assert(!(from instanceof Date), 'the start is located');
  const first = typeof from === 'object' ? from : { lineage, offset: from ?? head + 1 };
  return { lineage: first.lineage, offset: Math.max(0, first.offset - 1) };
}
