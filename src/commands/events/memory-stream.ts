import { LazyItems } from '../../engine/views/lazy-json.js';
import type { AnyStreamEvent, StreamRange } from '../../log/events/event-stream-types.js';
import { checkOptions } from '../../platform/errors.js';
import type { ReadOptions } from '../../history/past-types.js';
import { AsyncStream, type OpenStream } from './async-stream.js';
import type { EventParts } from './events-feature.js';
import { RANGE_OPTIONS } from './stream-span.js';

type StreamEvents = Iterable<AnyStreamEvent> | AsyncIterable<AnyStreamEvent>;

/** Implements `MemoryEventStream`. */
export class MemoryStream {
  readonly name: string;
  readonly head: number;
  readonly #parts: EventParts;
  readonly #open: OpenStream;

  constructor(parts: EventParts, open: OpenStream) {
    ({ name: this.name, head: this.head } = open.stream);
    this.#parts = parts;
    this.#open = open;
  }

  get floor(): number {
    return this.#open.stream.floor;
  }

  read(options: StreamRange & ReadOptions = {}): StreamEvents {
    checkOptions('a stream', options, [...RANGE_OPTIONS, 'signal']);
    const { signal, ...range } = options;
    return signal === undefined
      ? new LazyItems(this.#open.stream.read(range))
      : new AsyncStream(this.#parts, this.#open).read(options);
  }
}
