/** How long work may block the event loop at a time, in ms, unless it has a reason for another length. */
export const SLICE_MS = 8;

/** The functions of the platform that sliced work needs. */
export interface Scheduler {
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  readonly elapsed: () => number;
  /** Lets other pending work run. */
  readonly pause: () => Promise<void>;
}

/**
 * A scheduler whose pauses last up to `times` as long as the preceding slice, but end once other work is idle.
 *
 * @param activity a counter of the other work
 * @param isEnough returns true to end the pause early
 */
export function fairScheduler(
  { elapsed, pause }: Scheduler,
  activity: () => number,
  times: number,
  isEnough: () => boolean = () => false,
): Scheduler {
  let start = elapsed();
  const shared = async (): Promise<void> => {
    const now = elapsed();
    const until = now + times * (now - start);
    let seen: number;
    do {
      seen = activity();
      await pause();
    } while (activity() !== seen && elapsed() < until && !isEnough());
    start = elapsed();
  };
  return { elapsed, pause: shared };
}

/**
 * A scheduler that skips pauses, so that work in short slices does not starve on a busy event loop. After a pause, the
 * work goes on for a third of its length, but not for more than `maxMs`.
 */
export function proportionalScheduler({ elapsed, pause }: Scheduler, maxMs: number): Scheduler {
  let until = -Infinity;
  const pauseIfDue = async (): Promise<void> => {
    const start = elapsed();
    if (start < until) return;
    await pause();
    const end = elapsed();
    until = end + Math.min(maxMs, (end - start) / 3);
  };
  return { elapsed, pause: pauseIfDue };
}

/** The most steps between two readings of the clock. */
const STEPS_PER_READING = 8;

/** If the steps between two readings took more than this share of a slice, the clock is read after every step. */
const SLOW_SHARE = 1 / 16;

/** A slice ends after this share of its time, as a reserve for a long last step, compilation and garbage collection. */
const USABLE_SHARE = 0.4;

/** Tells when work must pause to let other work run. */
export class TimeSlice {
  readonly #sliceMs: number;
  readonly #scheduler: Scheduler;
  #end: number;
  #readAt: number;
  /** The steps between two readings of the clock, and those left until the next. */
  #stride = 1;
  #left = 1;

  constructor(sliceMs: number, scheduler: Scheduler) {
    this.#sliceMs = sliceMs;
    this.#scheduler = scheduler;
    this.#readAt = scheduler.elapsed();
    this.#end = this.#readAt + USABLE_SHARE * sliceMs;
  }

  /** Called after each step: true if it is time to pause. `isLong` marks a long step, after which the clock is read. */
  isOver(isLong = false): boolean {
    if (--this.#left > 0 && !isLong) return false;
    const now = this.#scheduler.elapsed();
    const isSlow = now - this.#readAt > SLOW_SHARE * this.#sliceMs;
    this.#stride = isSlow ? 1 : Math.min(STEPS_PER_READING, 2 * this.#stride);
    this.#left = this.#stride;
    this.#readAt = now;
    return now >= this.#end;
  }

  /** Lets other work run, then begins the next slice. */
  async pause(): Promise<void> {
    await this.#scheduler.pause();
    this.#readAt = this.#scheduler.elapsed();
    this.#end = this.#readAt + USABLE_SHARE * this.#sliceMs;
  }
}

/** The tasks of `inSlices` that have begun and not ended. */
let tasks = 0;

/** While there are such tasks, background work gets one in so many turns of the event loop. */
const TURNS = 16;

/**
 * Waits for a turn of the event loop in which background work may run. Callers wait for the tasks of `inSlices`, and
 * would wait twice as long if background work ran in each of their pauses.
 *
 * @param pause waits for the next turn
 */
export async function backgroundTurn(pause: () => Promise<void>): Promise<void> {
  for (let left = tasks > 0 ? TURNS : 1; left > 0; left--) await pause();
}

/**
 * Yields the values of an iterable, and pauses before a slice has lasted `sliceMs`. An undefined value is not yielded:
 * it only marks a step after which the work may pause. Steps with a value are assumed to be longer.
 */
export async function* inSlices<A>(
  work: Iterable<A | undefined>,
  sliceMs: number,
  scheduler: Scheduler,
): AsyncGenerator<A, void, undefined> {
  const slice = new TimeSlice(sliceMs, scheduler);
  tasks++;
  try {
    for (const value of work) {
      if (value !== undefined) yield value;
      if (slice.isOver(value !== undefined)) await slice.pause();
    }
  } finally {
    tasks--;
  }
}
