import type { AnyStreamEvent, StreamRange } from '../../log/events/event-stream-types.js';
import { MemoirError, show } from '../../platform/errors.js';
import { cloneStored } from '../../codecs/values/plain-data.js';
import type { ArchivedStream, EventLocation, StreamScan } from '../../log/history/archive.js';
import type { AnyBatch, AnyEvent } from '../../log/batch.js';
import { lineageChangedError } from '../../log/position.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import { RepeatableRead } from './repeatable-read.js';
import { streamIndexOf } from './stream-index.js';
import { oldestNeeded, spanOf, type Span } from './stream-span.js';
import { withoutRecording } from '../../log/batches/command-record.js';
import { eventWithKeys, type CallerSettings } from '../../log/batches/defensive-copies.js';

export interface StreamSource {
  readonly settings: CallerSettings;
  readonly log: RetainedLog;
  readonly name: string;
  readonly head: number;
  /** The newest events, which are not in the log yet, in order. */
  readonly tail: Pick<readonly AnyStreamEvent[], 'at'>;
  /** Removes erased values from a batch that the log has not rewritten yet. */
  readonly redacted?: (batch: AnyBatch) => AnyBatch;
}

/** An event in the log, with its batch if that was read to find it, or one that is not in the log yet. */
type Location =
  | (EventLocation & { readonly batch?: AnyBatch })
  | { readonly position: number; readonly event: AnyStreamEvent };

export class LoggedStream {
  readonly name: string;
  readonly head: number;
  readonly #log: RetainedLog;
  readonly #settings: CallerSettings;
  readonly #tail: StreamSource['tail'];
  readonly #lineage: string;
  readonly #redacted: (batch: AnyBatch) => AnyBatch;
  /** The events whose batches are not in memory, if the log has an index. */
  #indexed: ArchivedStream | undefined;
  /** The scan for those events, if the log has no index. */
  #scan: StreamScan | undefined;
  /** Throws if the pending batches that have the events of `#tail` have failed. */
  #checkTail: (() => void) | undefined;

  constructor({ log, name, head, tail, settings, redacted = (batch) => batch }: StreamSource) {
    this.#redacted = redacted;
    this.name = name;
    this.head = head;
    this.#log = log;
    this.#tail = tail;
    this.#settings = settings;
    this.#lineage = log.lineage;
  }

  /** Gives a stream the result of a scan. Static, so that users do not see the method on their stream objects. */
  static useScan(stream: LoggedStream, scan: StreamScan): void {
    stream.#scan = scan;
  }

  /** Makes each read of a stream call `check` first. Static, like `useScan`. */
  static checkTail(stream: LoggedStream, check: () => void): void {
    stream.#checkTail = check;
  }

  /** True if the stream can read a batch, or has a caller that loads it and runs again. Static, like `useScan`. */
  static canReach(stream: LoggedStream, offset: number): boolean {
    return offset >= (stream.#scan?.onMissing === undefined ? stream.#log.floor : stream.#log.retainedFrom);
  }

  get floor(): number {
    // The log is complete, so no event has been removed.
    if (this.#log.retainedFrom === 1) return 1;
    const first = this.#firstInMemory;
    const archived = first > 1 ? this.#archived() : undefined;
    return archived?.firstPosition(first - 1) ?? first;
  }

  /** The position of the first event in memory; `head + 1` if there is none. */
  get #firstInMemory(): number {
    const first = streamIndexOf(this.#log.memory).atOrAfter(this.name, 1)?.position ?? this.#tail.at(0)?.position;
    return Math.min(first ?? Infinity, this.head + 1);
  }

  /** The events before those in memory; undefined if there are none, or if they cannot be read. */
  #archived(): ArchivedStream | undefined {
    const { archive, memory, retainedFrom } = this.#log;
    if (archive === undefined || retainedFrom === memory.floor) return undefined;
    if (archive.isSync) {
      this.#indexed ??= archive.stream(this.name);
      return this.#indexed;
    }
    const { found, onMissing } = this.#scan ?? {};
    // The scan is still complete if the batches evicted since then have no events of this stream.
    const isComplete =
      found?.stamp.isValid === true &&
      (found.to >= memory.floor - 1 || found.atOrAfter(this.#firstInMemory - 1, Infinity) !== undefined);
    if (!isComplete) onMissing?.();
    return isComplete ? found : undefined;
  }

  read(range: StreamRange = {}): Iterable<AnyStreamEvent> {
    const span = spanOf(range, this.head);
    if (span.limit > 0) this.#assertAvailable(oldestNeeded(span));
    return new RepeatableRead(() => this.#events(span));
  }

  #assertAvailable(position: number): void {
    const { head, name } = this;
    const log = this.#log;
    this.#checkTail?.();
    if (log.lineage !== this.#lineage) throw lineageChangedError(log, this.#lineage);
    if (log.floor === 1 || position >= this.#firstInMemory) return;
    const archived = this.#archived();
    if (archived !== undefined && (log.retainedFrom === 1 || archived.atOrBefore(position) !== undefined)) return;
    const { floor } = this;
    const fields = { stream: name, requested: position, floor, head };
    const event = `event ${position} of the stream ${show(name)}`;
    if (archived === undefined && log.retainedFrom < log.floor) {
      const problem = 'is only in the shared log, which a dry run or a transaction of a fork cannot wait for';
      throw new MemoirError('OffsetCompacted', `${event} ${problem}. Use \`transactAsync\` or \`run\``, fields);
    }
    const { cause, advice } = explainMissingEvents(log);
    const message = `${event} ${cause}; the oldest readable one is ${floor}. Start there, or ${advice}`;
    throw new MemoirError('OffsetCompacted', message, fields);
  }

  *#events({ from, to, reverse, limit }: Span): Generator<AnyStreamEvent, void, undefined> {
    // Decoding an old batch takes time, so it is done only once for consecutive events.
    let batch: AnyBatch | undefined;
    let stamp = this.#log.stamp();
    let count = 0;
    for (let next = reverse ? to : from; count < limit && next >= from && next <= to; count++) {
      if (!stamp.isValid) {
        batch = undefined;
        stamp = this.#log.stamp();
      }
      this.#assertAvailable(next);
      const location = this.#locate(next, reverse);
      if (location === undefined || location.position < from || location.position > to) return;
      next = reverse ? location.position - 1 : location.position + 1;
      if ('event' in location) yield eventWithKeys(cloneStored(location.event), this.#settings);
      else {
        if (batch?.offset !== location.offset) batch = this.#redacted(location.batch ?? this.#log.at(location.offset));
        const event = batch.events[location.indexInBatch]!;
        if (event.stream !== undefined) yield eventWithKeys(streamEvent(batch, event), this.#settings);
      }
    }
  }

  /** The location of the nearest event from a position on. */
  #locate(position: number, reverse: boolean): Location | undefined {
    const inMemory = this.#firstInMemory;
    const archived = position < inMemory ? this.#archived() : undefined;
    const old = reverse ? archived?.atOrBefore(position) : archived?.atOrAfter(position, inMemory - 1);
    if (old !== undefined) return old;
    const first = this.#tail.at(0)?.position ?? this.head + 1;
    if (position < first) {
      const streams = streamIndexOf(this.#log.memory);
      const logged = reverse ? streams.atOrBefore(this.name, position) : streams.atOrAfter(this.name, position);
      if (reverse || (logged !== undefined && logged.position < first)) return logged;
    }
    const event = this.#tail.at(Math.max(0, position - first));
    return event === undefined ? undefined : { position: event.position, event };
  }
}

/** Why a log lacks the first events of a stream, and what prevents that. */
function explainMissingEvents({ memory, archive }: RetainedLog): { cause: string; advice: string } {
  const { origin, floor } = memory;
  if (origin === 0) return { cause: 'has been removed', advice: 'raise `keep` or `retain`' };
  const cause = 'is older than the snapshot from which this store began';
  const advice = 'set `streamsAsState` before the events are written, so that snapshots include them';
  if (archive === undefined && floor === origin + 1) return { cause: `${cause}, at batch ${origin}`, advice };
  // A log does not record whether it never had a batch, or has removed it.
  return { cause: `${cause}, or retention has removed it`, advice };
}

export function streamEvent(batch: Pick<AnyBatch, 'offset' | 'at' | 'id' | 'meta'>, event: AnyEvent): AnyStreamEvent {
  const { offset, at, id, meta } = batch;
  const { type, data, position } = event;
  // Copy `meta` and `data`: deciders often build their state from these objects, and then mutate it.
  return {
    offset,
    at,
    id,
    meta: cloneStored(withoutRecording(meta)),
    type,
    data: cloneStored(data),
    position: position!,
  };
}
