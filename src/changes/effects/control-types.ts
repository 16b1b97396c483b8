import type { Meta } from '../../log/batch.js';

/** An entry in an effect's outbox: an event that the effect has not yet handled successfully. */
export interface Delivery {
  /** The delivery's idempotency key, which the handler receives as `context.key`. Pass it to `retry` or `skip`. */
  readonly key: string;
  /** The name of the effect. */
  readonly effect: string;
  /** The event, as it was stored. */
  readonly event: {
    readonly type: string;
    readonly data: Readonly<Record<string, unknown>>;
    readonly stream: string | undefined;
    readonly position: number | undefined;
  };
  /** When the event was committed, in milliseconds since 1970. */
  readonly at: number;
  readonly meta: Meta;
  /** Set if the effect has stopped retrying: when it stopped, after how many attempts, and the last error. */
  readonly parked: { readonly at: number; readonly attempts: number; readonly error: string } | undefined;
}

/** `store.effects`: lists the pending deliveries of effects, and resumes them after failures and restores. */
export interface StoreEffects {
  /**
   * Lists the pending deliveries of an effect, oldest first; without an argument, those of every effect, one effect
   * after another. Includes deliveries that are blocked behind a parked delivery.
   */
  due(effect?: string): readonly Delivery[];
  /**
   * Lists the parked deliveries, oldest first: those that failed and are not retried automatically. A parked delivery
   * blocks the later deliveries of its event stream until you call `retry` or `skip`.
   */
  parked(effect?: string): readonly Delivery[];
  /**
   * Retries a parked delivery, with its counts of attempts and of crashes reset.
   *
   * @throws (rejects) `OptionInvalid`
   */
  retry(key: string): Promise<void>;
  /**
   * Discards a parked or pending delivery, which unblocks the later deliveries of its event stream.
   *
   * @throws (rejects) `OptionInvalid`
   */
  skip(key: string): Promise<void>;
  /**
   * Resumes an effect after the store was restored, or opened from a copy of its files. The effect is paused until
   * then, because the deliveries pending in the older state may already have been made, or may still be made by the
   * original store. In a copy or a repaired folder, effects that have had no event yet wait, too. So does an effect
   * that you add later, unless the store has other effects and you have resumed them all.
   *
   * `restore` counts from the first restore that paused the effect, or from `confirmEnvironment`, so the effect has
   * never attempted those deliveries. The deliveries that `from` leaves out are dropped, except parked ones.
   *
   * @param effect the name of the effect
   * @param options `from`: which pending events to deliver: `earliest` for all, `restore` for those that were emitted
   *   after the restore, `latest` for none, or a Date for those from that time on. A repeated delivery has the same key
   *   as the first time. `latest` warns if it drops deliveries from after the restore.
   * @throws (rejects) `OptionInvalid` if the effect is not paused, or the log belongs to another `environment`
   */
  resume(effect: string, options: { readonly from: 'earliest' | 'restore' | 'latest' | Date }): Promise<void>;
  /**
   * Resolves when no deliveries are pending, apart from those blocked behind a parked delivery and those that only a
   * newer release of your application can handle. For tests and scripts.
   *
   * @throws (rejects) `LineageChanged` if an effect waits for `resume`; `StoreClosed`
   */
  idle(): Promise<void>;
}
