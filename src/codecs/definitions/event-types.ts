import type { Schema } from '../standard-schema/standard-types.js';
import type { Codec, TypeOf } from '../values/codec.js';

/**
 * The type of a store's `events` option: the io-ts codec or Standard Schema of each event type's data, by type name.
 */
export type Events = Readonly<Record<string, Schema>>;

/** Domain events that all have io-ts codecs. `EventSchemas` also allows Standard Schemas. */
export type CodecEvents = Readonly<Record<string, Codec>>;

/** The type of `events` for a store without events. */
export type NoEvents = Readonly<Record<never, never>>;

/**
 * The union of a store's domain events, discriminated by `type`: `type Event = DomainEvent<typeof events>`. Each event
 * has its `data`, and its `stream` and `position` if it was emitted to an event stream.
 */
export type DomainEvent<E extends Events> = {
  readonly [N in keyof E & string]: EventOf<N, TypeOf<E[N]>>;
}[keyof E & string];

interface EventOf<N, D> {
  readonly type: N;
  readonly data: D;
  readonly stream: string | undefined;
  /** The position in the stream: 1, 2, 3 … without gaps; undefined for an event without a stream. */
  readonly position: number | undefined;
}
