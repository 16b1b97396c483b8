import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import { isSameLog } from '../../../log/lineage.js';
import { streamFloor } from '../../../log/streams/cursor.js';
import { isNamed } from '../../../log/system-catalog/environment.js';
import { endOfLineage } from '../../../log/system-catalog/recoveries.js';
import { onAbort } from '../../../platform/async/abort.js';
import { settled, type Steps } from '../../../platform/async/steps.js';
import { HangWatch } from '../../../platform/scheduling/hang-watch.js';
import { environmentMismatch } from '../../effects/environment.js';
import { emptyCheckpoint, readCheckpoint, storedCheckpoint, type Checkpoint } from './checkpoint.js';
import { isInLog, type History } from './copy-validity.js';
import type { DeliveryParts, Start } from '../delivery/delivery.js';
import { unnamedLogError, type StoredSource } from '../required-environment.js';
import { firstPosition } from '../subscription-settings.js';

import { isOfCluster } from './failover.js';

export interface SubscribedStore extends History {
  /** Only stores on a shared log have this method. */
  readonly sync?: () => Promise<void>;
  /** Only stores that write to a log have this method. */
  consumers?(): readonly { readonly name: string }[];
}

/** The position that an Observable without a name has reached. */
export interface Remembered {
  readonly position: string;
  readonly stamp: HistoryStamp;
}

export interface StartParts extends DeliveryParts {
  readonly store: SubscribedStore;
  /** True if other processes write the batches, so the store can be behind a saved position. */
  readonly canLag: boolean;
  readonly stored: StoredSource | undefined;
  readonly remembered: Remembered | undefined;
}

/** Finds the position of a subscriber, and compares it with the log. */
export function* findStart(parts: StartParts): Steps<Start> {
  const { settings, term, remembered } = parts;
  const { after, hasAfter, initial, needsBatches, stream } = settings;
  const { log } = parts.parts;
  if (settings.isDurable) yield* whenInOwnEnvironment(parts);
  if (remembered !== undefined && typeof after !== 'function') {
    // Without `after`, a new subscriber may start with an empty copy, so the rows are reloaded.
    const loss = initial && !hasAfter ? 'unsure' : undefined;
    return { checkpoint: readCheckpoint(remembered.position), stamp: remembered.stamp, loss, isSaved: !hasAfter };
  }
  const asking = settled(typeof after === 'function' ? after() : after);
  const saved = (yield* watched(parts, () => 'waits for the result of `after`', asking)) ?? undefined;
  parts.emitter.previous = saved;
  if (saved !== undefined) return { ...(yield* compare(parts, readCheckpoint(saved), false)), isSaved: true };
  // If `after` has no saved position, the subscription starts like a new one.
  if (hasAfter && (stream.from !== undefined || !needsBatches))
    return { ...(yield* compare(parts, emptyCheckpoint(firstPosition(log, settings)), true)), isSaved: false };
  const checkpoint = hasAfter ? emptyCheckpoint(term.start) : storedCheckpoint(term.start);
  const isSaved = !hasAfter && term.start.checkpoint !== undefined;
  if (term.start.status === 'invalid')
    return { checkpoint, stamp: log.stamp(), loss: 'replaced', isSaved, isInvalid: true };
  const { lineage } = isSaved ? readCheckpoint(term.start.checkpoint) : checkpoint;
  if (lineage !== checkpoint.lineage && settings.selection.eventTypes.length > 0) {
    if (!isOfCluster(parts.parts)) parts.reports.onPositionCopied(checkpoint.offset);
    else parts.reports.onFailover(checkpoint.offset, 'a recovery of the cluster');
  }
  return { ...(yield* compare(parts, checkpoint, true)), isSaved };
}

/** Waits while the log belongs to another environment, so that a copy never writes to the original's targets. */
function* whenInOwnEnvironment(start: StartParts): Steps<void> {
  const { parts, term, emitter, reports } = start;
  const stored = parts.settings.isForTool ? undefined : start.stored;
  if (stored !== undefined)
    yield* watched(start, () => 'waits for the leader to record its `environment`', whenNamed(start, stored));
  const { metadata } = stored ?? parts;
  for (;;) {
    const mismatch = environmentMismatch(parts.settings.environment, metadata.sequences);
    if (mismatch === undefined) return;
    parts.streams.checkOpen();
    reports.waitsForEnvironment(mismatch);
    term.stepDown();
    yield emitter.nextChange();
  }
}

/** Makes sure that the log has an environment, unless this store records one with its next batch. */
function* whenNamed({ parts, emitter }: StartParts, { settings, metadata }: StoredSource): Steps<void> {
  if (settings.isReadOnly && !isNamed(metadata.sequences)) throw unnamedLogError();
  if (parts.logKind.node === undefined) return;
  // A node that is catching up does not know yet whether its cluster is a copy.
  yield parts.logKind.node.whenStarted();
  while (parts.log.head > 0 && !isNamed(metadata.sequences)) {
    parts.streams.checkOpen();
    yield emitter.nextChange();
  }
}

/** @param isTracked true if the store invalidates this position when its history is replaced */
function* compare(parts: StartParts, saved: Checkpoint, isTracked: boolean): Steps<Omit<Start, 'isSaved'>> {
  const { store } = parts;
  const checkpoint = continued(parts, saved);
  const { lineage, newest: offset, at } = checkpoint;
  if (lineage !== store.lineage || offset > store.head) {
    yield store.sync?.();
    const what = (): string => `waits for batch ${offset}, but its store has only reached ${store.head}`;
    if (parts.canLag) yield* watched(parts, what, catchUp(parts, checkpoint));
  }
  const stamp = parts.parts.log.stamp();
  const floor = streamFloor(parts.parts.streams.source);
  if (lineage === store.lineage && offset + 1 < floor) return { checkpoint, stamp, loss: 'deleted' };
  const isKnown = yield* settled(isInLog(parts.parts, store, { lineage, offset, at }));
  if (isKnown === false) return { checkpoint, stamp, loss: 'replaced' };
  return { checkpoint, stamp, loss: isKnown === undefined && !isTracked && offset > 0 ? 'unsure' : undefined };
}

/** Moves a checkpoint from before an erasure in a cluster to the current lineage, if the subscriber can continue. */
function continued({ parts, store, settings }: StartParts, checkpoint: Checkpoint): Checkpoint {
  const last = { lineage: checkpoint.lineage, offset: checkpoint.newest };
  const isContinued = settings.continuesAfterErasure && parts.logKind.erasedLineages?.has(last) === true;
  // An empty node has a lineage of its own until it joins its cluster.
  const hasJoined = parts.logKind.node !== undefined && checkpoint.newest === 0;
  return isContinued || hasJoined ? { ...checkpoint, lineage: store.lineage } : checkpoint;
}

/** Waits until the store has reached a position that comes from another process. */
function* catchUp({ parts, store, emitter }: StartParts, { lineage, newest }: Checkpoint): Steps<void> {
  // The position may come from a node that has already switched to the lineage after a recovery.
  const mayBeNext = (): boolean =>
    isOfCluster(parts) &&
    isSameLog(lineage, store.lineage) &&
    endOfLineage(lineage, store.lineage, parts.metadata.settings) === undefined;
  // A replica has no lineage before its first batch.
  while (store.lineage === '' || (store.head < newest && (store.lineage === lineage || mayBeNext()))) {
    parts.streams.checkOpen();
    yield emitter.nextChange();
  }
}

/** Warns if steps take too long. */
function* watched<A>({ settings, term, reports }: StartParts, what: () => string, steps: Steps<A>): Steps<A> {
  const watch = new HangWatch(settings.ackWaitMs, () => reports.stuck(what()));
  if (!term.ending.aborted) watch.begin(steps);
  // This listener also keeps the watch from being garbage-collected, since its timer holds it only weakly.
  const removeListener = onAbort(term.ending, () => watch.stop());
  try {
    return yield* steps;
  } finally {
    removeListener();
    watch.stop();
  }
}
