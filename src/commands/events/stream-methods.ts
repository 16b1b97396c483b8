import type { Events } from '../../codecs/definitions/event-types.js';
import { refusedStateError } from '../../engine/views/view.js';
import type { AsyncEventStream, MemoryEventStream } from '../../log/events/event-stream-types.js';
import { isPastAsync } from '../../history/sliced-read.js';
import { AsyncStream, type OpenStream } from './async-stream.js';
import { checkStream } from './emitted-events.js';
import { LoggedStream } from './event-stream.js';
import type { EventParts } from './events-feature.js';
import { MemoryStream } from './memory-stream.js';
import { visibleRows, type ReadRow } from './stream-state/stream-tables.js';
import { refuseWrittenStream } from './transaction-events.js';

export interface StreamMethods<E extends Events, IsAsync extends boolean> {
  /**
   * Opens an event stream. On a store that may have to read a log, its `read` returns an async iterable, and its
   * `floor` is a promise. The body of a transaction cannot wait for those, and uses `tx.stream`.
   *
   * @throws `OptionInvalid`
   */
  stream(name: string): IsAsync extends true ? AsyncEventStream<E> : MemoryEventStream<E>;
}

/** Implements `store.stream`. */
export function newestStream(parts: EventParts, name: unknown): MemoryStream | AsyncStream {
  const { bodyReads } = parts;
  bodyReads.noteRead('stream');
  refuseWrittenStream(parts.transactions.open, name);
  const open = bodyReads.seesPending() ? openPendingStream(parts, name) : openStream(parts, name);
  return isPastAsync(parts) ? new AsyncStream(parts, open) : new MemoryStream(parts, open);
}

/** Opens a stream as it was when the running transaction began, with the events of the pending batches. */
function openPendingStream(parts: EventParts, name: unknown): OpenStream {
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
  return { logged, stream: parts.streamState.open(logged, rows) };
}

/** Opens a stream at the head of the log. */
export function openStream(parts: EventParts, name: unknown): OpenStream {
  parts.liveQueries.refuseUntrackedRead();
  checkStream(name);
  const { retained: log, metadata, streamState } = parts;
  const logged = new LoggedStream({
    log,
    name,
    head: metadata.streams.get(name) ?? 0,
    tail: [],
    settings: parts.settings,
  });
  return { logged, stream: streamState.open(logged, visibleRows(parts)) };
}
