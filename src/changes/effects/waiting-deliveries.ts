import { binarySearch } from '../../platform/collections/binary-search.js';
import { platform } from '../../platform/platform.js';
import type { QueuedDelivery } from './delivery-queue.js';

interface Waiting {
  readonly delivery: QueuedDelivery;
  /** When the wait ends, in ms on the monotonic clock. */
  readonly until: number;
}

/**
 * Deliveries that wait for their next attempt. While a receiver is down, there can be hundreds of thousands, so all of
 * them share one timer.
 */
export class RetrySchedule {
  readonly #release: (delivery: QueuedDelivery) => void;
  /** The waiting deliveries, sorted so that the next one due is last. */
  #waiting: Waiting[] = [];
  #timer = new AbortController();

  /** @param release called when a delivery need not wait any more */
  constructor(release: (delivery: QueuedDelivery) => void) {
    this.#release = release;
  }

  add(delivery: QueuedDelivery, ms: number): void {
    const until = platform.elapsed() + ms;
    const at = binarySearch(0, this.#waiting.length, (i) => this.#waiting[i]!.until <= until);
    this.#waiting.splice(at, 0, { delivery, until });
    if (at === this.#waiting.length - 1) void this.#wait(ms);
  }

  /** Replaces each delivery, or drops it. */
  replace(by: (delivery: QueuedDelivery) => QueuedDelivery | undefined): void {
    this.#waiting = this.#waiting.flatMap(({ delivery, until }) => {
      const next = by(delivery);
      return next === undefined ? [] : [{ delivery: next, until }];
    });
  }

  /** Ends all waits. */
  end(): void {
    this.#timer.abort();
    for (const { delivery } of this.#waiting.splice(0)) this.#release(delivery);
  }

  /** Restarts the timer for the delivery that is due next. */
  async #wait(ms: number): Promise<void> {
    const { until } = this.#waiting.at(-1)!;
    this.#timer.abort();
    this.#timer = new AbortController();
    const { signal } = this.#timer;
    await platform.wait(ms, signal);
    if (signal.aborted) return;
    while (this.#waiting.length > 0 && this.#waiting.at(-1)!.until <= until)
      this.#release(this.#waiting.pop()!.delivery);
    const next = this.#waiting.at(-1);
    if (next !== undefined) void this.#wait(Math.max(0, next.until - platform.elapsed()));
  }
}
