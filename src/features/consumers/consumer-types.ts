import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch, Change } from '../../log/batch.js';
import type { ConsumerPosition } from '../../log/byte-log.js';
import type { Marker } from '../../log/streams/cursor.js';
import type { StreamOptions } from '../../store/stream-options.js';
import type { AnyCoalesced, Gap } from './backpressure.js';
import type { Consumption } from './consumer.js';

/** Several batches merged into one, with their net changes. */
export interface Coalesced<S extends Tables> extends Omit<AnyCoalesced, 'changes'> {
  readonly changes: readonly Change<S>[];
}

/** What the handler of a consumer receives: batches, and the other items that its policy and options add. */
export type Consumed<S extends Tables, E extends Events, P, M> =
  | Batch<S, E>
  | (P extends 'coalesceByKey' ? Coalesced<S> : never)
  | (P extends 'drop' ? Gap : never)
  | (M extends true ? Marker : never);

/** Options of `consume`. */
export interface ConsumeOptions<
  S extends Tables,
  N extends keyof S & string,
  K extends string,
  P,
  M,
> extends StreamOptions<S, N, K> {
  /** What happens to batches that arrive while the handler is busy. */
  readonly policy: P;
  /** Adds `caughtUp` and `reset` markers. Without them, a restore ends the consumer with `LineageChanged`. */
  readonly markers?: M;
}

/** @typeParam Policies those that the store allows: with a durable log, `{ block: n }` makes writers wait */
export interface ConsumeMethod<S extends Tables, E extends Events, Policies> {
  /**
   * Calls a handler with one batch at a time, and waits for its promise before the next. The policy says what happens
   * to batches that arrive in the meantime. If the handler throws or rejects, the consumer ends, and `onError` gets the
   * error.
   */
  consume<N extends keyof S & string, const P extends Policies, M extends boolean = false>(
    handler: (item: Consumed<Pick<S, N>, E, P, M>) => unknown,
    options: ConsumeOptions<S, N, keyof E & string, P, M>,
  ): Consumption;
}

export interface NamedConsumerMethods {
  /** The named followers whose positions are stored with the log. */
  consumers(): readonly ConsumerPosition[];
  /** Forgets a named follower, so that its batches can be removed. @throws (rejects) `OptionInvalid`, `StoreClosed` */
  removeConsumer(name: string): Promise<void>;
}
