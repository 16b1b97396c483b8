import type { Log } from '../../log/log.js';

/** A batch timestamp that is further in the future than this is assumed to come from a wrong clock. */
const AHEAD_MAX_MS = 3_600_000;

export interface BatchClocks {
  /** The clock that dates batches. */
  readonly clock: () => number;
  /** As in `Platform`. */
  readonly steadyClock: () => number;
}

/**
 * The actual creation times of batches. These are normally their timestamps. If a wrong clock dates a batch in the
 * future, later batches inherit that date, because timestamps never decrease. For all such batches, this class uses the
 * time at which they were appended or loaded.
 */
export class BatchTimes {
  readonly #log: Log;
  readonly #clocks: BatchClocks;
  /** The corrected times of future-dated batches, by offset. */
  readonly #corrected = new Map<number, number>();
  /** The present, as of the last reading of the steady clock. */
  #present = -Infinity;
  /** True if the clock is simulated, so nothing is corrected. Default: whether it was ahead at the first batch. */
  isSimulated: boolean | undefined;

  constructor(log: Log, clocks: BatchClocks) {
    this.#log = log;
    this.#clocks = clocks;
  }

  /** Call when a batch has been appended to the log. */
  recordNewest(): void {
    const { head, lastAt } = this.#log;
    const isAhead = this.#isAhead(lastAt);
    this.isSimulated ??= isAhead && this.#isAhead(this.#clocks.clock());
    if (isAhead && !this.isSimulated) this.#corrected.set(head, this.#present);
  }

  /** The corrected time of a future-dated batch; undefined for other batches. */
  correctionOf(offset: number): number | undefined {
    return this.#corrected.get(offset);
  }

  /** When a batch was made. */
  of(offset: number): number {
    return this.#corrected.get(offset) ?? this.#log.timeOf(offset);
  }

  /** When the newest batch was made. */
  get newest(): number {
    return this.#corrected.get(this.#log.head) ?? this.#log.lastAt;
  }

  /** The offset of the newest batch made at or before `time`, by corrected times. Undefined if timestamps suffice. */
  correctedOffsetAt(time: number): number | undefined {
    let found: number | undefined;
    for (const [offset, made] of this.#corrected) if (made <= time) found = offset;
    // Without a correction, or once the present has reached the wrong date, the batches' timestamps are right.
    const isDated = found === undefined || this.#log.at(found).at <= time;
    return isDated ? undefined : found;
  }

  /** The first batch from an offset on that was made at a time or after; the head plus 1 if there is none. */
  firstSince(time: number, from: number): number {
    const { head } = this.#log;
    for (let offset = from; offset <= head; offset++) if (this.of(offset) >= time) return offset;
    return Math.max(from, head + 1);
  }

  /** Call when batches have been removed from the log. */
  trim(): void {
    for (const offset of this.#corrected.keys()) {
      if (offset >= this.#log.floor) return;
      this.#corrected.delete(offset);
    }
  }

  /** Call when the content of the log has been replaced. */
  reset(): void {
    this.#corrected.clear();
  }

  #isAhead(time: number): boolean {
    if (time > this.#present + AHEAD_MAX_MS) this.#present = this.#clocks.steadyClock();
    return time > this.#present + AHEAD_MAX_MS;
  }
}
