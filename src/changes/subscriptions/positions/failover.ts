import { isSameLog } from '../../../log/lineage.js';
import { streamFloor } from '../../../log/streams/cursor.js';
import { isCopySince } from '../../effects/environment.js';
import type { Checkpoint } from './checkpoint.js';
import { isInLog, type History } from './copy-validity.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import type { SubscriptionSettings } from '../subscription-settings.js';

interface FailoverParts {
  readonly parts: SubscriptionParts;
  readonly settings: SubscriptionSettings;
  readonly store: History;
}

/** Where a position of an earlier lineage is in the current one. */
export interface Continuation {
  readonly offset: number;
  /** True if the log is a copy. The original may still be running, so an operator must decide whether to continue. */
  readonly isCopy: boolean;
}

/**
 * Finds where a subscriber continues after the database failed over, moved or was copied; undefined if it cannot.
 * A position stored in the log is rewound with the log. Any other position describes the state of the subscriber's
 * target, so it is valid only if its batch survived and the log is not a copy.
 */
export async function findContinuation(
  { parts, settings, store }: FailoverParts,
  { lineage, offset, newest, at }: Pick<Checkpoint, 'lineage' | 'offset' | 'newest' | 'at'>,
): Promise<Continuation | undefined> {
  const end = await parts.logKind.ancestry?.endOf(lineage);
  if (end === undefined) return undefined;
  const isCopy = isCopySince({ lineage, offset: end }, store.lineage, parts.metadata.sequences);
  const isStoredInLog = settings.name !== undefined && !settings.hasAfter;
  if (!isStoredInLog && (isCopy || offset > end)) return undefined;
  const floor = streamFloor(parts.streams.source);
  const state = { lineage: store.lineage, offset: newest, at };
  if (newest >= floor && newest <= end && (await isInLog(parts, store, state)) === false) return undefined;
  return { offset: Math.min(offset, end), isCopy };
}

/**
 * Whether a cluster's history has the batch of a position of `after` under a new lineage. A repair of memoir 0.13 has
 * kept the offset and the time of every batch, but not always its content, so only the user can decide to continue.
 */
export async function keepsOffsets(
  { parts, settings, store }: FailoverParts,
  { lineage, newest, at }: Pick<Checkpoint, 'lineage' | 'newest' | 'at'>,
): Promise<boolean> {
  if (!settings.hasAfter || !isOfCluster(parts) || !isSameLog(lineage, store.lineage)) return false;
  const state = { lineage: store.lineage, offset: newest, at };
  return (await isInLog(parts, store, state)) !== false;
}

/** True for the store of a node, or of a state machine. */
export function isOfCluster({ settings, logKind }: SubscriptionParts): boolean {
  return logKind.node !== undefined || settings.machine !== undefined;
}
