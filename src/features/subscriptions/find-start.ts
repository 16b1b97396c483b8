import type { HistoryStamp } from '../../log/history-stamp.js';
import { streamFloor } from '../../log/streams/cursor.js';
import type { Relay } from '../../log/streams/relay.js';
import { onAbort } from '../../platform/async/abort.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { HangWatch } from '../../platform/scheduling/hang-watch.js';
import { environmentMismatch } from '../effects/environment.js';
import { emptyCheckpoint, readCheckpoint, storedCheckpoint, type Checkpoint } from './checkpoint.js';
import { isInHistory, type History } from './copy-validity.js';
import type { Delivery, DeliveryParts, Start } from './delivery.js';
import { firstPosition } from './subscription-settings.js';

/** The store of a subscription. */
export interface SubscribedStore extends History {
  /** Of a store on a shared log. */
  readonly sync?: () => Promise<void>;
}

/** The position that an Observable without a name has reached. */
export interface Remembered {
  readonly position: string;
  readonly stamp: HistoryStamp;
}

export interface StartParts extends DeliveryParts {
  readonly store: SubscribedStore;
  /** True if others write its batches, so that it can be behind a position. */
  readonly canLag: boolean;
  readonly remembered: Remembered | undefined;
  readonly relay: Relay<Delivery> | undefined;
}

/** Finds the position of a subscriber, and compares it with the log. */
export function* findStart(parts: StartParts): Steps<Start> {
  const { settings, term, remembered } = parts;
  const { after, hasAfter, initial, needsBatches, stream } = settings;
  const { log } = parts.parts;
  if (settings.isDurable) yield* whenInOwnEnvironment(parts);
  if (parts.relay?.reader !== undefined) return yield* takeOver(parts, parts.relay.reader);
  if (remembered !== undefined && typeof after !== 'function') {
    // A new subscriber may have a new copy, unless the position is kept with the copy.
    const loss = initial && !hasAfter ? 'unsure' : undefined;
    return { checkpoint: readCheckpoint(remembered.position), stamp: remembered.stamp, loss, isSaved: !hasAfter };
  }
  const asking = settled(typeof after === 'function' ? after() : after);
  const saved = (yield* watched(parts, () => 'waits for the result of `after`', asking)) ?? undefined;
  parts.emitter.previous = saved;
  if (saved !== undefined) return { ...(yield* compare(parts, readCheckpoint(saved), false)), isSaved: true };
  // With `after` and no saved position, it starts like a new subscriber.
  if (hasAfter && (stream.from !== undefined || !needsBatches))
    return { ...(yield* compare(parts, emptyCheckpoint(firstPosition(log, settings)), true)), isSaved: false };
  const checkpoint = hasAfter ? emptyCheckpoint(term.start) : storedCheckpoint(term.start);
  const isSaved = !hasAfter && term.start.checkpoint !== undefined;
  if (term.start.status === 'invalid')
    return { checkpoint, stamp: log.stamp(), loss: 'replaced', isSaved, isInvalid: true };
  const { lineage } = isSaved ? readCheckpoint(term.start.checkpoint) : checkpoint;
  if (lineage !== checkpoint.lineage && settings.selection.eventTypes.length > 0) {
    if (parts.parts.settings.machine === undefined) parts.reports.onPositionCopied(checkpoint.offset);
    else parts.reports.onFailover(checkpoint.offset, 'a recovery of the cluster');
  }
  return { ...(yield* compare(parts, checkpoint, true)), isSaved };
}

/** Continues the delivery of a store that this one has replaced. */
function* takeOver(parts: StartParts, before: Delivery): Steps<Start> {
  const what = (): string => 'waits for the `ack` of its messages before it continues with a new state machine';
  const { position, previous, isReplaced, ...state } = yield* watched(parts, what, before.handOver());
  parts.emitter.previous = previous;
  const reached = readCheckpoint(position);
  // Every log continues an empty one.
  const checkpoint = reached.newest === 0 ? { ...reached, lineage: parts.store.lineage } : reached;
  const start = yield* compare(parts, checkpoint, true);
  return { ...start, ...state, loss: isReplaced ? 'replaced' : start.loss };
}

/** A copy of the store must not write to the targets of the original. */
function* whenInOwnEnvironment({ parts, term, emitter, reports }: StartParts): Steps<void> {
  for (;;) {
    const mismatch = environmentMismatch(parts.settings.environment, parts.metadata.sequences);
    if (mismatch === undefined) return;
    parts.streams.checkOpen();
    reports.waitsForEnvironment(mismatch);
    term.stepDown();
    yield emitter.nextChange();
  }
}

/** @param isTracked true if the store would have marked the position as invalid */
function* compare(parts: StartParts, checkpoint: Checkpoint, isTracked: boolean): Steps<Omit<Start, 'isSaved'>> {
  const { store } = parts;
  const { lineage, newest: offset, at } = checkpoint;
  if (lineage !== store.lineage || offset > store.head) {
    yield store.sync?.();
    const what = (): string => `waits for batch ${offset}, but its store has only reached ${store.head}`;
    if (parts.canLag) yield* watched(parts, what, catchUp(parts, checkpoint));
  }
  const stamp = parts.parts.log.stamp();
  const floor = streamFloor(parts.parts.streams.source);
  if (lineage === store.lineage && offset + 1 < floor) return { checkpoint, stamp, loss: 'deleted' };
  const isKnown = yield* settled(isInHistory(store, { lineage, offset, at }, floor));
  if (isKnown === false) return { checkpoint, stamp, loss: 'replaced' };
  return { checkpoint, stamp, loss: isKnown === undefined && !isTracked && offset > 0 ? 'unsure' : undefined };
}

/** Waits until the store has reached a position that comes from another process. */
function* catchUp({ parts, store, emitter }: StartParts, { lineage, newest }: Checkpoint): Steps<void> {
  // A replica has no lineage before its first batch.
  while (store.lineage === '' || (store.lineage === lineage && store.head < newest)) {
    parts.streams.checkOpen();
    yield emitter.nextChange();
  }
}

/** Warns if steps take too long. */
function* watched<A>({ settings, term, reports }: StartParts, what: () => string, steps: Steps<A>): Steps<A> {
  const watch = new HangWatch(settings.ackWaitMs, () => reports.stuck(what()));
  if (!term.ending.aborted) watch.begin(steps);
  // Also keeps the watch from being collected with a promise that nothing refers to: its timer holds it weakly.
  const removeListener = onAbort(term.ending, () => watch.stop());
  try {
    return yield* steps;
  } finally {
    removeListener();
    watch.stop();
  }
}
