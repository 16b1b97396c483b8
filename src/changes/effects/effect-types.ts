import type { DomainEvent, Events } from '../../codecs/definitions/event-types.js';
import type { Meta } from '../../log/batch.js';

/** The second argument of an effect's handler. */
export interface EffectContext {
  /**
   * An idempotency key: unique to this delivery, and the same in every attempt. Pass it to the receiving service, so
   * that the service can ignore duplicates.
   */
  readonly key: string;
  /**
   * Aborted when the store closes, or when another process takes over the effect.
   *
   * A handler can still be running when another process takes over the store, and handles the same event again. To stop
   * the old handler, pass the abort `signal` from its second argument to each request that it makes.
   */
  readonly signal: AbortSignal;
  /** 1 for the first attempt since the store was opened, then 2, 3 … */
  readonly attempt: number;
  /** When the event was committed, in milliseconds since 1970. */
  readonly at: number;
  /** The metadata of the batch that has the event. */
  readonly meta: Meta;
  /**
   * The name of the store, if it was opened by `openStores`.
   *
   * To feed one target from all tenants, emit each row's events in a stream of its own, which keeps them in order, and
   * add an event type for deletions. For the existing rows, emit their events in a `forEach` job.
   */
  readonly store?: string;
}

/** The retry policy for an effect handler that throws or rejects: exponential backoff with jitter. */
export interface EffectRetry {
  /** The number of retries before the delivery is parked. Default: 100, about three days with the default delays. */
  readonly times?: number;
  /**
   * The maximum delay before the first retry, in ms. It doubles with each retry; the actual delay is a random 50 to
   * 100% of it. Default: 1,000.
   */
  readonly firstMs?: number;
  /** The upper limit of the delay between retries, in ms. Default: one hour. */
  readonly maxMs?: number;
  /** Decides whether to retry after an error. Return false to park the delivery immediately. Default: always retry. */
  readonly when?: (error: unknown) => boolean;
}

/** Options of `effects`. */
export interface EffectOptions<E extends Events> {
  /**
   * The name of the effect, unique in the store. Do not change it: pending deliveries and their keys contain it.
   *
   * If you rename an effect, `openStore` fails with the reason `WorkStranded`. Keep the effect with the old name until
   * its deliveries are done, and then list them in the store's option `drop`, as `deliveries:<old name>`.
   */
  readonly name: string;
  /** The event types to handle, as in the `events` of the store. */
  readonly events: E;
  /**
   * The handlers, by event type. A delivery is complete when the handler's promise has resolved, and the transactions
   * that it has started have settled. It fails if one of them is rejected, and the handler does not handle that.
   *
   * A delivery waits for `transact`, `transactAsync`, `run`, `undo`, `merge` and `erase` on any store or node, as well
   * as `handler.run` and `stores.use`. In a browser, it waits only for the transactions that start before the handler's
   * first `await`. If a transaction fails in an async function that nobody awaits, such as a callback of `forEach`, the
   * delivery stays due, but by default Node ends the process for the unhandled rejection.
   *
   * A handler has no time limit. If a handler hangs, the later events of the same event stream wait, and `onError` gets
   * only a warning. Set a timeout on each request that the handler makes.
   */
  readonly on: NoInfer<{
    readonly [N in keyof E & string]?: (event: DomainEvent<Pick<E, N>>, context: EffectContext) => unknown;
  }>;
  /**
   * How a failed delivery is repeated. Default: set per field.
   *
   * Each restart of your program resets the count of retries. If you deploy often, an event that always fails may never
   * reach its last retry, so memoir never gives up on it. To give up immediately on permanent errors, say which errors
   * to retry: `retry: { when: (error) => !(error instanceof InvalidAddress) }`.
   */
  readonly retry?: EffectRetry;
  /** How many handlers may run at the same time. One crash repeats at most this many deliveries. Default: 10. */
  readonly concurrency?: number;
  /**
   * When `onError` gets a warning that the effect is stuck. It comes again after 1, 2, 4 … minutes, then hourly, once
   * for the effect however many deliveries fail. `Infinity` turns a limit off. Default: set per field.
   */
  readonly warnAfter?: {
    /** The failed attempts of one delivery. Default: 6, about half a minute with the default delays. */
    readonly attempts?: number;
    /** How long one handler may run, or all attempts may keep failing, in ms. Default: five minutes. */
    readonly ms?: number;
  };
}

/** The definition of an effect, returned by `effects`. */
export interface Effects {
  readonly name: string;
}
