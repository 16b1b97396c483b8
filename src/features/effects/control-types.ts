import type { Meta } from '../../log/batch.js';

/** An event that an effect has yet to handle. */
export interface Delivery {
  /** The key that the handler gets. */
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
  /** When it was committed, in milliseconds since 1970. */
  readonly at: number;
  readonly meta: Meta;
  /** Why it was given up, and when; undefined if it is due. */
  readonly parked: { readonly at: number; readonly attempts: number; readonly error: string } | undefined;
}

/** What the effects of a store have to do, and how to go on after failures and restores. */
export interface StoreEffects {
  /** What is due for an effect, oldest first, or for all in turn. This includes what waits for a parked delivery. */
  due(effect?: string): readonly Delivery[];
  /** Deliveries that were given up, oldest first. The later ones of their streams wait for `retry` or `skip`. */
  parked(effect?: string): readonly Delivery[];
  /** Tries a parked delivery again, with as many attempts as a new one. @throws (rejects) `OptionInvalid` */
  retry(key: string): Promise<void>;
  /** Removes a delivery that is parked or due. The later ones of its stream go on. @throws (rejects) `OptionInvalid` */
  skip(key: string): Promise<void>;
  /**
   * Lets an effect go on after the store was restored, or opened from a copy of its files. Until then it waits, because
   * what is due in the older state may have been delivered since, or be delivered by the original.
   *
   * @param effect its name
   * @param options `from`: the events to deliver: `earliest` for all that are due, `latest` for none of them, or those
   *   from a time on. Deliveries that are repeated have the same keys as the first time.
   * @throws (rejects) `OptionInvalid` if the effect is not waiting
   */
  resume(effect: string, options: { readonly from: 'earliest' | 'latest' | Date }): Promise<void>;
  /**
   * Resolves when nothing is due but what waits for a parked delivery or for a newer release. For tests and scripts.
   *
   * @throws (rejects) `LineageChanged` if an effect waits for `resume`; `StoreClosed`
   */
  idle(): Promise<void>;
}
