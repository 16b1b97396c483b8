// A stream's own reads are synchronous, because transactions use them. On a shared log, such a read can need events
// that only the database has. It is then interrupted, the events are loaded, and the read runs again.

import { refuseJson } from '../../engine/views/lazy-json.js';
import type { AnyStreamEvent, StreamRange } from '../../log/events/event-stream-types.js';
import { unlessAborted, type Abort } from '../../platform/async/abort.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { ReadOptions } from '../../history/past-types.js';
import { readAbortedError, SlicedRead } from '../../history/sliced-read.js';
import { LoggedStream } from './event-stream.js';
import type { EventParts } from './events-feature.js';
import { spanOf } from './stream-span.js';
import type { AnyStream } from './stream-state/state-stream.js';

/** The events that are read without a pause, and kept until the caller has taken them. */
const EVENTS_AT_ONCE = 64;

/** Interrupts a read that needs events which are not loaded. */
const NOT_LOADED = Symbol('notLoaded');

export interface OpenStream {
  readonly stream: AnyStream;
  /** The part of `stream` that reads the events which are not in the state. */
  readonly logged: LoggedStream;
}

/** Implements `AsyncEventStream`. */
export class AsyncStream {
  readonly name: string;
  readonly head: number;
  readonly #parts: EventParts;
  readonly #open: OpenStream;

  constructor(parts: EventParts, open: OpenStream) {
    ({ name: this.name, head: this.head } = open.stream);
    this.#parts = parts;
    this.#open = open;
  }

  get floor(): Promise<number> {
    return this.#findFloor();
  }

  read({ signal, ...range }: StreamRange & ReadOptions = {}): AsyncIterable<AnyStreamEvent> {
    const { limit } = spanOf(range, this.head);
    const reads = new EventReads(this.#parts, this.#open.logged, signal);
    const events = { [Symbol.asyncIterator]: () => this.#events(reads, { ...range, limit }), toJSON: refuseJson };
    return events;
  }

  async #findFloor(): Promise<number> {
    const { retained, streams } = this.#parts;
    const reads = new EventReads(this.#parts, this.#open.logged, undefined);
    // Another process may have deleted batches of a shared log.
    if (retained.retainedFrom < retained.floor && streams.isOpen) await retained.archive!.findFloor();
    return reads.run(() => this.#open.stream.floor);
  }

  async *#events(reads: EventReads, range: StreamRange & { limit: number }): AsyncGenerator<AnyStreamEvent, void> {
    let rest = range;
    while (rest.limit > 0) {
      const { events, stamp } = await reads.run(() => ({
        events: Iterator.from(this.#open.stream.read(rest)).take(EVENTS_AT_ONCE).toArray(),
        stamp: this.#parts.retained.stamp(),
      }));
      let taken = 0;
      for (const event of events) {
        // After an erasure or a restore, the remaining events may have other values, so they are read again.
        if (!stamp.isValid) break;
        taken++;
        yield event;
      }
      if (taken === events.length && taken < EVENTS_AT_ONCE) return;
      if (taken === 0) continue;
      const { position } = events[taken - 1]!;
      const next = range.reverse === true ? { to: position - 1 } : { from: position + 1 };
      rest = { ...rest, ...next, limit: rest.limit - taken };
    }
  }
}

/** Runs synchronous reads of one stream, and loads the events that they need. */
export class EventReads {
  readonly #parts: EventParts;
  readonly #logged: LoggedStream;
  readonly #signal: Abort | undefined;
  readonly #sliced: SlicedRead;

  constructor(parts: EventParts, logged: LoggedStream, signal: Abort | undefined) {
    this.#parts = parts;
    this.#logged = logged;
    this.#signal = signal;
    this.#sliced = new SlicedRead(parts, signal);
    LoggedStream.useScan(logged, { found: undefined, onMissing });
  }

  /** @param read may be interrupted by an exception and run again */
  run<A>(read: () => A): Promise<A> {
    const result = this.#sliced.run((pacer) => this.#repeat(read, pacer));
    // The scan does not watch the signal while it is queued behind another caller's scan.
    return unlessAborted(result, this.#signal, readAbortedError);
  }

  *#repeat<A>(read: () => A, pacer: Pacer): Steps<A> {
    if (pacer.isDue(true)) yield pacer.pause();
    for (;;) {
      try {
        return read();
      } catch (error) {
        if (error !== NOT_LOADED) throw error;
      }
      const found = yield* this.#parts.retained.archive!.scanStream(this.#logged.name, pacer);
      LoggedStream.useScan(this.#logged, { found, onMissing });
    }
  }
}

function onMissing(): never {
  // oxlint-disable-next-line typescript/only-throw-error -- `EventReads` catches it, and it needs no stack trace
  throw NOT_LOADED;
}
