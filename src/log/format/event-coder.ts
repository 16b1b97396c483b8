import type { ByteCodec, RowCoder } from '../../codecs/schema/byte-codec.js';
import { readBranch, type ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import type { EventDataReader } from '../../codecs/evolution/schema-readers.js';
import { avroName } from '../../codecs/shapes/avro-names.js';
import { eventNamespace, type RowSchema } from '../../codecs/schema/store-schema.js';
import type { AnyEvent } from '../batch.js';
import type { EventOrigin } from '../../codecs/evolution/migration-steps.js';
import { rowCoder } from '../../codecs/schema/row-coder.js';

/** An event whose type the definitions lack. It is left out of its batch, but counts in its stream. */
export interface SkippedEvent {
  readonly stream: string;
  readonly position: number;
  /** The id of its type; undefined if that is dropped. */
  readonly id: string | undefined;
}

export interface UnknownEventSink {
  skipEvent(event: SkippedEvent): void;
}

/** The stored events that were left out when a batch was decoded. */
export interface OmittedEvents {
  /** The omitted events that belong to a stream. */
  readonly skipped: SkippedEvent[];
  /** The type ids of all omitted events, except for dropped types. */
  readonly typeIds: Set<string>;
}

/** Keyed by the event list of a decoded batch, which copies of the batch share. */
const omissions = new WeakMap<readonly AnyEvent[], OmittedEvents>();

export function omittedFrom(events: readonly AnyEvent[]): OmittedEvents | undefined {
  return omissions.get(events);
}

/** Sets the last position of each stream to what it was before the events of a batch. */
export function takeBackEvents(streams: Map<string, number>, events: readonly AnyEvent[]): void {
  for (const { stream, position } of [...events, ...(omittedFrom(events)?.skipped ?? [])]) {
    if (stream === undefined || position! > (streams.get(stream) ?? 0)) continue;
    if (position === 1) streams.delete(stream);
    else streams.set(stream, position! - 1);
  }
}

/** Copies the record of omitted events to a modified list of the same batch's events. */
export function keepOmissions(decoded: readonly AnyEvent[], changed: readonly AnyEvent[]): void {
  const omitted = omissions.get(decoded);
  if (omitted !== undefined) omissions.set(changed, omitted);
}

/**
 * Encodes the events of a batch: an Avro array of a union by type, each a record of the event's data and its position
 * in a stream, or null.
 */
export class EventEncoder {
  readonly #types: ReadonlyMap<string, { readonly branch: number; readonly coder: RowCoder }>;

  constructor(codec: ByteCodec, schema: readonly RowSchema[]) {
    const coders = schema.map(({ name, row }) => rowCoder(codec, row, eventNamespace(name)));
    this.#types = new Map(schema.map(({ name }, branch) => [name, { branch, coder: coders[branch]! }]));
  }

  /** The Avro schema of the array. */
  get schema(): unknown {
    const items = Array.from(this.#types, ([name, { branch, coder }]) => eventSchema(name, coder, branch === 0));
    return { type: 'array', items };
  }

  write(events: readonly AnyEvent[], to: ByteWriter): void {
    if (events.length > 0) to.long(events.length);
    for (const event of events) this.#writeEvent(event, to);
    to.long(0);
  }

  /** Encodes the events, and yields after every `size` events. */
  *writeInSteps(events: readonly AnyEvent[], to: ByteWriter, size: number): Generator<undefined, void, undefined> {
    if (events.length > 0) to.long(events.length);
    for (const [i, event] of events.entries()) {
      this.#writeEvent(event, to);
      if (i % size === size - 1) yield undefined;
    }
    to.long(0);
  }

  #writeEvent({ type, data, stream, position }: AnyEvent, to: ByteWriter): void {
    const { branch, coder } = this.#types.get(type)!;
    to.long(branch);
    try {
      coder.write(data, to);
    } catch (error) {
      throw toMemoirError(error, `the event ${type}`);
    }
    to.long(stream === undefined ? 0 : 1);
    if (stream === undefined) return;
    to.string(stream);
    to.long(position!);
  }
}

/** Decodes the events of a batch. `readings` has an entry per type, in the order of the schema. */
export class EventDecoder {
  readonly #readings: readonly EventDataReader[];
  readonly #unknown: UnknownEventSink | undefined;

  constructor(readings: readonly EventDataReader[], unknown: UnknownEventSink | undefined) {
    this.#readings = readings;
    this.#unknown = unknown;
  }

  read(from: ByteReader, origin: EventOrigin): readonly AnyEvent[] {
    const events: AnyEvent[] = [];
    for (let count = from.count(); count > 0; count = from.count()) {
      for (let i = 0; i < count; i++) this.#addEvent(from, origin, events);
    }
    return events;
  }

  /** Decodes the events, and yields after every `size` events. */
  *readInSteps(
    from: ByteReader,
    origin: EventOrigin,
    size: number,
  ): Generator<undefined, readonly AnyEvent[], undefined> {
    const events: AnyEvent[] = [];
    for (let count = from.count(); count > 0; count = from.count()) {
      for (let i = 0; i < count; i++) {
        this.#addEvent(from, origin, events);
        if (i % size === size - 1) yield undefined;
      }
    }
    return events;
  }

  #addEvent(from: ByteReader, origin: EventOrigin, events: AnyEvent[]): void {
    const branch = readBranch(from, this.#readings.length);
    const { type, unknownId } = this.#readings[branch]!;
    const event = this.readEvent(from, origin, branch);
    if (type !== undefined) events.push(event);
    else this.#omit(events, unknownId, event.stream, event.position);
  }

  /** Reads an event after the index of its type. An event of an unknown type has no `type`. */
  readEvent(from: ByteReader, origin: EventOrigin, branch: number): AnyEvent {
    const { type, read } = this.#readings[branch]!;
    const data = read(from, origin) as AnyEvent['data'];
    const isInStream = readBranch(from, 2) === 1;
    const stream = isInStream ? from.string() : undefined;
    const position = isInStream ? from.long() : undefined;
    if (position !== undefined && position < 1)
      throw new ValueError('Damaged', `has an event at position ${position} of a stream, before byte ${from.at}`);
    return { type: type!, data, stream, position };
  }

  #omit(events: readonly AnyEvent[], id: string | undefined, stream?: string, position?: number): void {
    const { skipped, typeIds } = omissions.getOrInsertComputed(events, () => ({
      skipped: [],
      typeIds: new Set<string>(),
    }));
    if (id !== undefined) typeIds.add(id);
    if (stream === undefined) return;
    const event = { stream, position: position!, id };
    skipped.push(event);
    this.#unknown?.skipEvent(event);
  }
}

function eventSchema(type: string, coder: RowCoder, isFirst: boolean): unknown {
  return {
    type: 'record',
    name: `memoir.Event_${avroName(type)}`,
    fields: [
      { name: 'data', type: coder.schema },
      // Avro defines a named type at its first use, and refers to it by name after that.
      { name: 'place', type: ['null', isFirst ? STREAM_POSITION : STREAM_POSITION.name] },
    ],
  };
}

const STREAM_POSITION = {
  type: 'record',
  name: 'memoir.Place',
  fields: [
    { name: 'stream', type: 'string' },
    { name: 'position', type: 'long' },
  ],
};
