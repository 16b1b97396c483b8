import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch, Change } from '../../log/batch.js';
import type { ConsumerPosition, ConsumerStatus } from '../../log/byte-log.js';
import type { Marker } from '../../log/streams/cursor.js';
import type { StreamOptions } from '../../core/stream-options.js';
import type { AnyCoalesced, Gap } from './backpressure.js';
import type { Consumption } from './consumer.js';

/** Several batches merged into the net change of each row, for a consumer with the policy `'coalesceByKey'`. */
export interface Coalesced<S extends Tables> extends Omit<AnyCoalesced, 'changes'> {
  readonly changes: readonly Change<S>[];
}

/**
 * The argument of a `consume` handler: a batch or, depending on the options, a {@link Coalesced}, a {@link Gap} or a
 * {@link Marker}.
 */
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
  Time = never,
> extends StreamOptions<S, N, K, Time> {
  /** What happens to batches that arrive while the handler is busy. */
  readonly policy: P;
  /**
   * Also passes markers to the handler: `caughtUp`, `reset`, and `progress` for an erasure that the filter or the
   * policy skips. Default: false, so restoring the store ends the consumer with `LineageChanged`.
   *
   * A busy handler can get the marker of an erasure after the next item. To be safe across a crash between the two,
   * save `store.lastErasure` with your copy, and compare when it differs.
   */
  readonly markers?: M;
}

/** @typeParam Policies those that the store allows: with a durable log, `{ block: n }` makes writers wait */
export interface ConsumeMethod<S extends Tables, E extends Events, Policies, Time = never> {
  /**
   * Calls a handler for each batch, and awaits its result before the next call. The `policy` option decides what
   * happens to batches that arrive in the meantime. If the handler throws or rejects, the consumer stops and the
   * store's `onError` receives the error.
   *
   * The consumer runs until you call `close()` on the result. With `{ block: n }`, a handler that awaits a transaction
   * of the same store can deadlock. `consumeTasks` of `memoir/fp` takes a handler that returns a Task or an Observable.
   */
  consume<N extends keyof S & string, const P extends Policies, M extends boolean = false>(
    handler: (item: Consumed<Pick<S, N>, E, P, M>) => unknown,
    options: ConsumeOptions<S, N, keyof E & string, P, M, Time>,
  ): Consumption;
}

export interface NamedConsumerMethods {
  /**
   * Lists the named consumers, created by `changes({ name })`, with the positions that the log
   * stores for them. What other processes have done shows up to 2 seconds later.
   */
  consumers(): readonly ConsumerPosition[];
  /**
   * Deletes the stored position of a named consumer, so that the log stops keeping batches for it. It is refused while
   * a reader in any process owns the name. If the owner is silent, the call waits for `takeoverMs`. Readers that were
   * waiting for the name fail with `OptionInvalid`.
   *
   * @throws (rejects) `OptionInvalid`, `StoreClosed`
   */
  removeConsumer(name: string): Promise<void>;
}

/** How far a named consumer is behind, whether or not it has a reader. */
export interface ConsumerStats {
  readonly name: string;
  readonly status: ConsumerStatus;
  /** The consumer has acknowledged all batches up to this offset. */
  readonly offset: number;
  /** The batches after `offset`, including those that it will filter out. If it is `invalid`, all retained batches. */
  readonly lag: number;
  /**
   * The age of the oldest retained batch after `offset`; 0 without lag. `stats()` does not wait for a database: while
   * it fetches that batch, it uses the one that it fetched before, or else the oldest batch in memory.
   */
  readonly ageMs: number;
}

/** What an operator does to a named consumer. */
export type ConsumerChange = { readonly name: string; readonly dryRun?: boolean } &
  /** The consumer continues after this offset. If it keeps a copy of rows, that is reloaded. */
  (
    | { readonly action: 'seek'; readonly after: number }
    /** A subscription with `initial` gets its rows again, and keeps its position for events. */
    | { readonly action: 'reload' }
    /** The next reader with the name begins like a new one. */
    | { readonly action: 'remove' }
  );

/** The consequences of a `ConsumerChange`. Ranges include both ends, and are absent if they are empty. */
export interface ConsumerChangeReport {
  /** The position before the change. */
  readonly before: Pick<ConsumerStats, 'offset' | 'status'>;
  /** The unacknowledged batches that the consumer will not get. An `invalid` one may already have had some. */
  readonly skipped?: { readonly from: number; readonly to: number };
  /** The acknowledged batches that the consumer gets again. If it keeps a copy of rows, it gets only their events. */
  readonly repeated?: { readonly from: number; readonly to: number };
  /** The tables whose rows it gets again. */
  readonly reloaded: readonly string[];
}
