import type { Pacer } from './pacer.js';

/** The default time for which work may block the event loop, in ms. */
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
 * work goes on for a third of that pause's duration, but not for more than `maxMs`.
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

export interface SliceOptions {
  /** How long the work may block the event loop, in ms. */
  readonly ms?: number;
  /** The time after which to pause. Default: 40 % of `ms`, leaving room for a long last step, compilation and GC. */
  readonly dueMs?: number;
  /** The most steps between two clock readings. If a stride takes longer than `slowMs`, it is reset to one step. */
  readonly strideMax?: number;
  readonly slowMs?: number;
  /** Called after each pause. It throws to cancel the work. */
  readonly check?: () => void;
}

/** Tells work when to let other work run: `if (slice.isDue()) await slice.pause()`. */
export class TimeSlice implements Pacer {
  readonly isSync = false;
  /** When the present slice began. */
  start: number;
  readonly #scheduler: Scheduler;
  readonly #options: Required<Omit<SliceOptions, 'ms'>>;
  #readAt: number;
  /** The steps between two readings of the clock, and those left until the next. */
  #stride = 1;
  #left = 1;

  constructor(scheduler: Scheduler, options: SliceOptions = {}) {
    const { ms = SLICE_MS, dueMs = 0.4 * ms, strideMax = 8, slowMs = ms / 16, check = () => undefined } = options;
    this.#scheduler = scheduler;
    this.#options = { dueMs, strideMax, slowMs, check };
    this.start = this.#readAt = scheduler.elapsed();
  }

  /** Call after each step. @param isLong marks a long step, after which the clock is read */
  isDue(isLong = false): boolean {
    if (--this.#left > 0 && !isLong) return false;
    const { dueMs, strideMax, slowMs } = this.#options;
    const now = this.#scheduler.elapsed();
    this.#stride = now - this.#readAt > slowMs ? 1 : Math.min(strideMax, 2 * this.#stride);
    this.#left = this.#stride;
    this.#readAt = now;
    return now >= this.start + dueMs;
  }

  /** Lets other work run, then begins the next slice. */
  async pause(): Promise<void> {
    await this.#scheduler.pause();
    this.start = this.#readAt = this.#scheduler.elapsed();
    this.#options.check();
  }
}

/** The tasks of `inSlices` that have begun and not ended. */
let tasks = 0;

/** While `inSlices` tasks are running, background work gets only one in this many turns of the event loop. */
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
  const slice = new TimeSlice(scheduler, { ms: sliceMs });
  tasks++;
  try {
    for (const value of work) {
      if (value !== undefined) yield value;
      if (slice.isDue(value !== undefined)) await slice.pause();
    }
  } finally {
    tasks--;
  }
}
