import { isStreamSetting } from '../../log/system-catalog/streams.js';
import type { Erasures } from '../../log/erasure/erasures.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { StateCache } from './decider-states/state-cache.js';
import { streamOpener, type OpenStream } from './emitted-events.js';
import { PendingEvents } from './pending-events.js';
import { checkStreamExpectation } from './stream-expectation.js';
import { StreamState, type StreamStateSettings } from './stream-state/stream-state.js';
import { rowsOf } from './stream-state/stream-tables.js';
import { EmittingTransaction, TransactionEvents, type EventContext } from './transaction-events.js';
import { skippedCheck, type CheckSkipped } from './skipped-check.js';

export type EventSettings = Pick<StreamStateSettings, 'events' | 'streamPrefixes'>;

interface EventStreams {
  /** Opens a stream as transactions see it in the log. */
  readonly openStream: OpenStream;
  readonly pendingEvents: PendingEvents;
  readonly streamState: StreamState;
  readonly checkSkipped: CheckSkipped;
  readonly deciderStates: StateCache;
}

type Needed = EncodingParts & { readonly settings: StreamStateSettings; readonly erasures: Erasures };
export type EventParts = Needed & EventStreams;

/** Lets transactions emit events, and read, truncate and expect their streams. */
export function addEvents(parts: Needed): EventStreams {
  const { settings, engine, pending, classes } = parts;
  const { hooks } = parts.transactions;
  const pendingEvents = new PendingEvents(parts.committer.pending);
  const openStream = streamOpener(parts.retained, parts.committer, pendingEvents, parts.erasures, parts.settings);
  const streamState = new StreamState(settings, pending);
  const checkSkipped = skippedCheck(settings);
  const deciderStates = new StateCache(parts);
  const rows = rowsOf(engine);
  const context: EventContext = {
    definitions: settings.events,
    heads: pending.heads,
    openStream,
    streamState,
    rows,
    checkSkipped,
    deciderStates,
  };
  classes.extendTransaction(EmittingTransaction);
  hooks.set('checkExpectation', 'events', (expected) => checkStreamExpectation(expected, context));
  hooks.set('openEvents', 'events', (tx) => new TransactionEvents(tx, context));
  if (streamState.hasTables) hooks.add('storeEvents', (tx, changes) => streamState.record(tx, changes));
  const startRecording = hooks.reserve('stamp', (tx) => streamState.recordPrefixes(tx));
  if (streamState.hasTables) startRecording();
  else pending.whenStored(isStreamSetting, startRecording);
  return { openStream, pendingEvents, streamState, checkSkipped, deciderStates };
}
