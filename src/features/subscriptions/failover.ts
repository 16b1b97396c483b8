import { streamFloor } from '../../log/streams/cursor.js';
import { isCopySince } from '../effects/environment.js';
import type { Checkpoint } from './checkpoint.js';
import { isInHistory, type History } from './copy-validity.js';
import type { SubscriptionParts } from './emitter.js';
import type { SubscriptionSettings } from './subscription-settings.js';

interface FailoverParts {
  readonly parts: SubscriptionParts;
  readonly settings: SubscriptionSettings;
  readonly store: History;
}

/** Where a position of an earlier lineage is in the current one. */
export interface Continuation {
  readonly offset: number;
  /** True if the original may still be running, so that an operator has to decide. */
  readonly isCopy: boolean;
}

/**
 * Undefined unless the database has failed over, was moved or was copied since the position, and the subscriber can
 * continue. A position that the log stores goes back with the log, and an operator can move it. Any other position
 * describes its target, so it continues only if its batch has survived, and not in a copy.
 */
export async function findContinuation(
  { parts, settings, store }: FailoverParts,
  { lineage, offset, newest, at }: Pick<Checkpoint, 'lineage' | 'offset' | 'newest' | 'at'>,
): Promise<Continuation | undefined> {
  const end = await parts.streams.ancestry?.endOf(lineage);
  if (end === undefined) return undefined;
  const isCopy = isCopySince({ lineage, offset: end }, store.lineage, parts.metadata.sequences);
  const isStoredInLog = settings.name !== undefined && !settings.hasAfter;
  if (!isStoredInLog && (isCopy || offset > end)) return undefined;
  const floor = streamFloor(parts.streams.source);
  const state = { lineage: store.lineage, offset: newest, at };
  if (newest >= floor && newest <= end && (await isInHistory(store, state, floor)) === false) return undefined;
  return { offset: Math.min(offset, end), isCopy };
}
