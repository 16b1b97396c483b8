import type { Schema } from '../standard-schema/standard-types.js';
import type { Codec, TypeOf } from '../values/codec.js';

/** The domain events of a store: the codec or Standard Schema of each type's data, by the name of the type. */
export type Events = Readonly<Record<string, Schema>>;

/** Domain events that all have io-ts codecs. `EventSchemas` also allows Standard Schemas. */
export type CodecEvents = Readonly<Record<string, Codec>>;

/** The type of `events` for a store without events. */
export type NoEvents = Readonly<Record<never, never>>;

/** A domain event: its type, its data, and its stream if it has one. */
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
