/** A histogram of durations. */
export interface DurationStats {
  readonly count: number;
  /** The sum of all durations, in seconds. */
  readonly seconds: number;
  /**
   * Cumulative buckets: how many durations were at most `limit` seconds. Those above the last limit, 10 s, are in no
   * bucket.
   */
  readonly buckets: readonly { readonly limit: number; readonly count: number }[];
}

/** From 1 µs, for a transaction in memory, to 10 s, for a disk that does not answer. Three limits per decade. */
export const DURATION_LIMITS: readonly number[] = [
  1e-6, 2.5e-6, 5e-6, 1e-5, 2.5e-5, 5e-5, 1e-4, 2.5e-4, 5e-4, 1e-3, 2.5e-3, 5e-3, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1,
  2.5, 5, 10,
];

/** Counts durations by their length. */
export class DurationHistogram {
  /** Called with each duration, in seconds. */
  readonly listeners = new Set<(seconds: number) => void>();
  /** The count of each bucket, not cumulative: one bucket for each limit, and one for longer durations. */
  readonly #counts: number[] = Array.from({ length: DURATION_LIMITS.length + 1 }, () => 0);
  #seconds = 0;

  record(milliseconds: number): void {
    const seconds = milliseconds / 1000;
    let at = 0;
    while (at < DURATION_LIMITS.length && seconds > DURATION_LIMITS[at]!) at++;
    this.#counts[at]!++;
    this.#seconds += seconds;
    for (const listener of this.listeners) listener(seconds);
  }

  stats(): DurationStats {
    let count = 0;
    const buckets = DURATION_LIMITS.map((limit, i) => {
      count += this.#counts[i]!;
      return { limit, count };
    });
    return { count: count + this.#counts.at(-1)!, seconds: this.#seconds, buckets };
  }
}
