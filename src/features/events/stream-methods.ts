import type { Events } from '../../codecs/definitions/event-types.js';
import { refusedStateError } from '../../engine/views/view.js';
import type { EventStream } from '../../log/events/event-stream-types.js';
import { unlessAborted, type Abort } from '../../platform/async/abort.js';
import type { ReadOptions } from '../past-states/past-types.js';
import { readAbortedError, SlicedRead } from '../past-states/sliced-read.js';
import { checkStream } from './emitted-events.js';
import { LoggedStream } from './event-stream.js';
import type { EventParts } from './events-feature.js';
import type { AnyStream } from './stream-state/state-stream.js';
import { visibleRows, type ReadRow } from './stream-state/stream-tables.js';
import { refuseWrittenStream } from './transaction-events.js';

export interface StreamMethods<E extends Events> {
  /** The events of a stream whose batches are still in the log. @throws `OptionInvalid` */
  stream(name: string): EventStream<E>;
  /**
   * Like `stream`, but includes the events of a shared log from before `floor`. It loads all of them. Read the result
   * at once: after an erasure, it throws `OffsetCompacted`.
   */
  streamAsync(name: string, options?: ReadOptions): Promise<EventStream<E>>;
}

/** Implements `store.stream`. */
export function newestStream(parts: EventParts, name: unknown): AnyStream {
  const { bodyReads } = parts;
  bodyReads.noteRead('stream');
  refuseWrittenStream(parts.transactions.open, name);
  return bodyReads.seesPending() ? openPendingStream(parts, name) : openStream(parts, name).stream;
}

/** Opens a stream as it was when the running transaction began, with the events of the pending batches. */
function openPendingStream(parts: EventParts, name: unknown): AnyStream {
  parts.liveQueries.refuseUntrackedRead();
  checkStream(name);
  const newest = parts.committer.pending.at(-1)!;
  let isRefused = false;
  void parts.bodyReads.watch(newest, () => (isRefused = true));
  const check = (): void => {
    if (isRefused) throw refusedStateError(newest.batch.offset);
  };
  const logged = parts.openStream(name, parts.pending.heads.get(name) ?? 0, []);
  LoggedStream.checkTail(logged, check);
  const visible = visibleRows(parts, newest.version);
  const rows: ReadRow = (table, key) => {
    check();
    return visible(table, key);
  };
  return parts.streamState.open(logged, rows);
}

/** Opens a stream at the head of the log. `stream` reads the events that are not in the state from `logged`. */
export function openStream(parts: EventParts, name: unknown) {
  parts.liveQueries.refuseUntrackedRead();
  checkStream(name);
  const { retained: log, metadata, streamState } = parts;
  const logged = new LoggedStream({ log, name, head: metadata.streams.get(name) ?? 0, tail: [] });
  return { logged, stream: streamState.open(logged, visibleRows(parts)) };
}

/** Implements `streamAsync`. */
export async function scanStream(parts: EventParts, name: unknown, signal: Abort | undefined) {
  const opened = openStream(parts, name);
  await loadOlderEvents(parts, opened, signal);
  return opened.stream;
}

/** Loads the events of an open stream that a shared log cannot read synchronously. */
export async function loadOlderEvents(
  parts: EventParts,
  { stream, logged }: ReturnType<typeof openStream>,
  signal: Abort | undefined,
): Promise<void> {
  const { archive } = parts.retained;
  const scanned = new SlicedRead(parts, signal).run(function* (pacer) {
    if (archive === undefined || archive.isSync || stream.floor === 1) return;
    LoggedStream.useScan(logged, { found: yield* archive.scanStream(logged.name, pacer) });
  });
  // Watch the signal here too: this scan may be queued behind another caller's scan.
  await unlessAborted(scanned, signal, readAbortedError);
}
