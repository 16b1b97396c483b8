import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { TypeOf } from '../../codecs/values/codec.js';
import type { Abort } from '../../platform/async/abort.js';
import type { AnyEvent, Meta } from '../batch.js';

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
  /** Returns the newest event first. Default: false. */
  readonly reverse?: boolean;
  /** The maximum number of events. */
  readonly limit?: number;
}

/**
 * The events of one stream, as of the time of the call.
 *
 * In a transaction, `tx.stream` also shows the events that the transaction has emitted. On a shared log, a body that
 * needs events which are not in memory runs again once they are loaded, for each such stream. `with`, and `transact` of
 * a fork, cannot wait for that, and throw `OffsetCompacted`.
 */
export interface EventStream<E extends Events = NoEvents> {
  readonly name: string;
  /** The position of the last event that was appended to the stream; 0 if there has been none. */
  readonly head: number;
  /** The oldest readable position; `head + 1` if there is none. It increases as retention removes batches. */
  readonly floor: number;
  /**
   * The events, in the order of their positions. Each iteration reads them lazily from the log, in memory or in files.
   *
   * @throws `OffsetCompacted` if events in the range have been removed, `LineageChanged` if the store was restored to
   *   other content in the meantime, `RangeInvalid`
   */
  read(range?: StreamRange): Iterable<StreamEvent<E>>;
}

/** The events of one stream as of the time of the call, on a store in memory. */
export interface MemoryEventStream<E extends Events = NoEvents> extends EventStream<E> {
  /** With a signal, the events are read in time slices, and the iteration rejects with `WaitAborted` once it aborts. */
  read(range: StreamRange & { readonly signal: Abort }): AsyncIterable<StreamEvent<E>>;
  read(range?: StreamRange): Iterable<StreamEvent<E>>;
}

/** The events of one stream as of the time of the call, on a store that may have to read a log. */
export interface AsyncEventStream<E extends Events = NoEvents> extends Pick<EventStream<E>, 'name' | 'head'> {
  /** The oldest readable position; `head + 1` if there is none. It increases as retention removes batches. */
  readonly floor: Promise<number>;
  /**
   * The events, in the order of their positions, for `for await` or `Array.fromAsync`. A folder reads them as you take
   * them. A shared log loads the whole stream once you need an event that is not in memory.
   *
   * @throws `RangeInvalid`. The iteration rejects with `OffsetCompacted` if events in the range have been removed,
   *   `LineageChanged` if the store was restored to other content in the meantime, and `WaitAborted`.
   */
  read(range?: StreamRange & { readonly signal?: Abort }): AsyncIterable<StreamEvent<E>>;
}

/** A stream event of any type. */
export type AnyStreamEvent = StreamedEvent<string, AnyEvent['data']>;
