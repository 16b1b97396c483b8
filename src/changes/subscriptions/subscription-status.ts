import type { StoreParts } from '../../core/store-parts.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { messageOf } from '../../platform/error-message.js';
import { show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { currentTime } from '../consumers/consumer-lag.js';
import type { Extra, SubscriptionStats } from './subscription-types.js';

/** How long a subscription stays in `stats()` without a subscriber, in ms. It bridges the delay of `retry`. */
const LINGER_MS = 60_000;

/** One subscriber's term. */
interface Holder {
  /** True if the subscriber has unacknowledged messages that an erasure cannot change. */
  readonly holdsMessages: boolean;
}

/** A load that has not ended, over all its restarts. It is measured in acknowledged messages. */
interface LoadProgress {
  current: number;
  furthest: number;
  /** When `furthest` last grew. */
  since: number;
}

type Store = Pick<StoreParts, 'subscribers'>;

const statuses = new WeakMap<Store['subscribers'], Set<SubscriptionStatus>>();

/** What `stats()` and the receipts of erasures say about one name or Observable. It spans all attempts. */
export class SubscriptionStatus {
  readonly #parts: StoreParts;
  readonly #label: string;
  readonly #isWaitedFor: () => boolean;
  readonly #terms = new Set<Holder>();
  /** The running calls of `handleMessages` that have data. A call can outlast its term. */
  #calls = 0;
  /** When a term last ended, or an attempt failed. */
  #activeAt = -Infinity;
  #error: { readonly at: number; readonly message: string; readonly stamp: HistoryStamp } | undefined;
  #load: LoadProgress | undefined;

  /** @param isWaitedFor whether the store has the subscription's name, and no other process can deliver it */
  constructor(parts: StoreParts, label: string, isWaitedFor: () => boolean) {
    this.#parts = parts;
    this.#label = label;
    this.#isWaitedFor = isWaitedFor;
  }

  get lastError(): SubscriptionStats['lastError'] {
    const error = this.#error;
    return error && { at: error.at, message: error.stamp.isValid ? error.message : 'erased' };
  }

  get stats(): SubscriptionStats | undefined {
    const { lastError } = this;
    const load = this.#load;
    if (lastError === undefined && load === undefined) return undefined;
    // Without a subscriber here, another process may be getting further.
    const now = this.#terms.size > 0 || this.#isWaitedFor() ? platform.elapsed() : this.#activeAt;
    const stalled = load && { loadStalledMs: Math.max(0, now - load.since) };
    return { label: this.#label, ...(lastError && { lastError }), ...stalled };
  }

  /** See `watchSubscriptions`. */
  watch(): () => readonly string[] {
    const terms = [...this.#terms];
    const text = `the subscription ${show(this.#label)}, until it has acknowledged the messages that it got earlier`;
    return () => (this.#calls > 0 || terms.some((term) => term.holdsMessages) ? [text] : []);
  }

  get isListed(): boolean {
    if (this.#terms.size > 0 || this.#calls > 0) return true;
    if (this.#error === undefined && this.#load === undefined) return false;
    return platform.elapsed() - this.#activeAt < LINGER_MS || this.#isWaitedFor();
  }

  /** Returns the function that ends the term. */
  beginTerm(term: Holder): () => void {
    this.#list();
    this.#terms.add(term);
    return () => {
      this.#terms.delete(term);
      this.#activeAt = platform.elapsed();
      if (!this.isListed) statuses.get(this.#parts.subscribers)!.delete(this);
    };
  }

  async whileCalling(call: () => unknown): Promise<void> {
    if (this.#terms.size === 0) this.#list();
    this.#calls++;
    try {
      await call();
    } finally {
      this.#calls--;
    }
  }

  /** @param stamp from before the failed work read its data, which the error may quote */
  onError(error: unknown, stamp = this.#parts.log.stamp()): void {
    this.#list();
    this.#activeAt = platform.elapsed();
    this.#error = { at: currentTime(this.#parts.settings), message: messageOf(error), stamp };
  }

  onReset(): void {
    this.#load ??= { current: 0, furthest: 0, since: platform.elapsed() };
    this.#load.current = 0;
  }

  onAcknowledged({ marker, load: id }: Extra): void {
    const load = this.#load;
    if (load === undefined) return;
    if (id === undefined || marker === 'loaded') this.#load = undefined;
    else if (++load.current > load.furthest)
      this.#load = { ...load, furthest: load.current, since: platform.elapsed() };
  }

  onCaughtUp(): void {
    this.#load = undefined;
  }

  #list(): void {
    if (!this.isListed) this.#error = this.#load = undefined;
    const all = statuses.getOrInsertComputed(this.#parts.subscribers, () => new Set<SubscriptionStatus>());
    // Check two entries for each new one, so that the set stays small even if nobody calls `stats()`.
    for (let left = all.has(this) ? 0 : Math.min(2, all.size); left > 0; left--) {
      const [oldest] = all;
      if (all.delete(oldest!) && oldest!.isListed) all.add(oldest!);
    }
    all.add(this);
  }
}

/** The subscriptions of a store that have failed, or are in a load. */
export function subscriptionStats(store: Store): readonly SubscriptionStats[] {
  return listed(store).flatMap((status) => status.stats ?? []);
}

/** Returns a function that lists the current subscribers for `notReached`, even after the store has closed. */
export function watchSubscriptions(store: Store): () => readonly string[] {
  const all = listed(store).map((status) => status.watch());
  return () => all.flatMap((notReached) => notReached());
}

function listed({ subscribers }: Store): readonly SubscriptionStatus[] {
  return [...(statuses.get(subscribers) ?? [])].filter((status) => status.isListed);
}
