import { MemoirError, show } from '../../platform/errors.js';
import type { TypeOf } from '../../codecs/values/codec.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { AnyBatch, AnyEvent, Meta } from '../batch.js';
import type { MemoryLog } from '../memory/memory-log.js';
import { lineageChangedError } from '../position.js';
import { oldestNeeded, spanOf, type Span } from './stream-span.js';

/** An event of a stream, with the metadata of its batch. */
export type StreamEvent<E extends Events> = {
  readonly [N in keyof E & string]: StreamedEvent<N, TypeOf<E[N]>>;
}[keyof E & string];

interface StreamedEvent<N, D> {
  /** The offset, time, id and meta of its batch. */
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
  /** The event type. */
  readonly type: N;
  readonly data: D;
  /** Its position in the stream: 1, 2, 3 … */
  readonly position: number;
}

/** Selects events of a stream. */
export interface StreamRange {
  /** The first position, inclusive; by default 1, or the position at which the stream was truncated. */
  readonly from?: number;
  /** The last position, inclusive; the head by default. */
  readonly to?: number;
  /** Newest first. */
  readonly reverse?: boolean;
  /** The maximum number of events. */
  readonly limit?: number;
}

/** The events of one stream, as of the time of the call. */
export interface EventStream<E extends Events = NoEvents> {
  readonly name: string;
  /** The last position; 0 if the stream has no events. */
  readonly head: number;
  /** The oldest readable position; `head + 1` if there is none. It increases as retention removes batches. */
  readonly floor: number;
  /**
   * The events, in the order of their positions. Each iteration reads them lazily from the log.
   *
   * @throws `OffsetCompacted` if events in the range have been removed, `LineageChanged` if the store was restored to
   *   other content in the meantime, `RangeInvalid`
   */
  read(range?: StreamRange): Iterable<StreamEvent<E>>;
}

/** A stream event of any type. */
export type AnyStreamEvent = StreamedEvent<string, AnyEvent['data']>;

export interface StreamSource {
  readonly log: MemoryLog;
  readonly name: string;
  readonly head: number;
  /** The newest events, which are not in the log yet, in order. */
  readonly tail: readonly AnyStreamEvent[];
  /** Removes values from a batch that are erased, but that the log may still have. */
  readonly scrubbed?: (batch: AnyBatch) => AnyBatch;
}

export class LoggedStream {
  readonly name: string;
  readonly head: number;
  readonly #log: MemoryLog;
  readonly #tail: readonly AnyStreamEvent[];
  readonly #lineage: string;
  readonly #scrubbed: (batch: AnyBatch) => AnyBatch;

  constructor({ log, name, head, tail, scrubbed = (batch) => batch }: StreamSource) {
    this.#scrubbed = scrubbed;
    this.name = name;
    this.head = head;
    this.#log = log;
    this.#tail = tail;
    this.#lineage = log.lineage;
  }

  get floor(): number {
    // The log is complete, so no event has been removed.
    if (this.#log.floor === 1) return 1;
    const first = this.#log.streams.atOrAfter(this.name, 1)?.position ?? this.#tail[0]?.position;
    return Math.min(first ?? Infinity, this.head + 1);
  }

  read(range: StreamRange = {}): Iterable<AnyStreamEvent> {
    const span = spanOf(range, this.head);
    if (span.limit > 0) this.#assertAvailable(oldestNeeded(span));
    return { [Symbol.iterator]: () => this.#events(span) };
  }

  #assertAvailable(position: number): void {
    const { head, floor, name } = this;
    if (this.#log.lineage !== this.#lineage) throw lineageChangedError(this.#log, this.#lineage);
    if (position >= floor || position > head) return;
    throw new MemoirError(
      'OffsetCompacted',
      `event ${position} of the stream ${show(name)} has been removed; the oldest readable one is ${floor}. ` +
        'Start there, or raise `keep`',
      { stream: name, requested: position, floor, head },
    );
  }

  *#events({ from, to, reverse, limit }: Span): Generator<AnyStreamEvent, void, undefined> {
    // Decoding an old batch takes time, so it is done only once for consecutive events.
    let batch: AnyBatch | undefined;
    let count = 0;
    for (let next = reverse ? to : from; count < limit && next >= from && next <= to; count++) {
      this.#assertAvailable(next);
      const location = this.#locate(next, reverse);
      if (location === undefined || location.position < from || location.position > to) return;
      next = reverse ? location.position - 1 : location.position + 1;
      if ('event' in location) yield cloneData(location.event);
      else {
        if (batch?.offset !== location.offset) batch = this.#scrubbed(this.#log.at(location.offset));
        const event = batch.events[location.indexInBatch]!;
        if (event.stream !== undefined) yield streamEvent(batch, event);
      }
    }
  }

  /** The location of the nearest event from a position on. */
  #locate(position: number, reverse: boolean) {
    const first = this.#tail[0]?.position ?? this.head + 1;
    if (position < first) {
      const { streams } = this.#log;
      const logged = reverse ? streams.atOrBefore(this.name, position) : streams.atOrAfter(this.name, position);
      if (reverse || (logged !== undefined && logged.position < first)) return logged;
    }
    const event = this.#tail[Math.max(0, position - first)];
    return event === undefined ? undefined : { position: event.position, event };
  }
}

export function streamEvent(batch: Pick<AnyBatch, 'offset' | 'at' | 'id' | 'meta'>, event: AnyEvent): AnyStreamEvent {
  const { offset, at, id, meta } = batch;
  const { type, data, position } = event;
  // Copies: deciders often build their state from these objects, and then change it.
  return { offset, at, id, meta: cloneData(meta), type, data: cloneData(data), position: position! };
}
