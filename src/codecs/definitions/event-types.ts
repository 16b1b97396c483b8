import type { Schema, Takes } from '../standard-schema/standard-types.js';
import type { Codec, TypeOf } from '../values/codec.js';
import type { PersonalFields } from '../../features/erasure/personal-fields.js';
import type { FieldNotes, Input } from './table-types.js';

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

/** The result of `event`: the codec of an event's data, with its options. */
export interface EventCodec<D, W = unknown> extends Codec, Takes<W> {
  readonly is: (value: unknown) => value is D;
}

/** Options for reading an event type from older logs, and for erasing it. */
export interface EventOptions<D> {
  /** Former names of the type. */
  readonly aliases?: readonly string[];
  /** By field: its former names, and its default for data written without it. */
  readonly fields?: NoInfer<{ readonly [F in keyof D & string]?: FieldNotes<Input<D[F]>> }>;
  /**
   * Migration steps, by the version that each produces: `{ 2: (data) => … }`. The type's version is that of its last
   * step, or 1 without steps. Steps must be pure functions.
   */
  readonly migrate?: { readonly [version: number]: (data: never) => unknown };
  /**
   * Which fields are personal, and whose they are; a list if they belong to several persons, and an empty one if there
   * are none. `erase` then replaces exactly these. Default: it searches the data for old texts.
   */
  readonly personal?: NoInfer<PersonalFields<D> | readonly PersonalFields<D>[]>;
}
