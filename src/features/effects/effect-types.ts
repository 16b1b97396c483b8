import type { DomainEvent, Events } from '../../codecs/definitions/event-types.js';
import type { Meta } from '../../log/batch.js';

/** What the handler of an effect gets besides the event. */
export interface EffectContext {
  /** The same in all attempts for this event, and no other. Receivers can ignore a key that they have had. */
  readonly key: string;
  /** Aborts when the store closes, or when another process takes over. */
  readonly signal: AbortSignal;
  /** 1 for the first attempt since the store was opened, then 2, 3 … */
  readonly attempt: number;
  /** When the event was committed, in milliseconds since 1970. */
  readonly at: number;
  /** The metadata of the batch that has the event. */
  readonly meta: Meta;
}

/** How often a handler that throws or rejects is called again, and after which time. */
export interface EffectRetry {
  /** Further attempts before the delivery is parked. Default: 100, which takes about three days. */
  readonly times?: number;
  /** The longest wait before the first of them, in ms. It doubles each time. Default: 1000. */
  readonly firstMs?: number;
  /** The longest wait, in ms. Default: an hour. */
  readonly maxMs?: number;
  /** Returns false for an error that would occur again, to park the delivery at once. Default: always true. */
  readonly when?: (error: unknown) => boolean;
}

/** Options of `effects`. */
export interface EffectOptions<E extends Events> {
  /** Unique in the store. It is stored with what is due, and part of all keys, so it must not change. */
  readonly name: string;
  /** The event types to handle, as in the `events` of the store. */
  readonly events: E;
  /** What to do for an event, by its type. A delivery is over when the returned promise has resolved. */
  readonly on: NoInfer<{
    readonly [N in keyof E & string]?: (event: DomainEvent<Pick<E, N>>, context: EffectContext) => unknown;
  }>;
  readonly retry?: EffectRetry;
  /** How many handlers may run at the same time. Default: 10. */
  readonly concurrency?: number;
}

/** The definition of an effect, returned by `effects`. */
export interface Effects {
  readonly name: string;
}
