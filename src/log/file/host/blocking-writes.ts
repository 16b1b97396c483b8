import { setImmediate } from 'node:timers/promises';

/** Captured at load: a test's fake timers can replace the import, and a commit would then wait for them. */
const nextTurn = setImmediate;

/**
 * Writes block only while they take less than this on average, in ms: on a slower disk, blocking would gain little. A
 * lower limit would exclude fast disks, too, since a write through the pool takes 0.5 ms on a busy machine. It also
 * limits the time of all blocking writes between two turns of the event loop.
 */
const DURATION_MAX = 1;

/** The limit for the average time between two writes, in ms. That includes all other work of the event loop. */
const GAP_MAX = 0.25;

/** The weight of the newest value in the averages. */
const WEIGHT = 1 / 16;

/** The average gap after a long pause, or after a write that must not block. Some 15 writes follow before one does. */
const GAP_AT_START = 2 * GAP_MAX;

/** After a turn of the event loop that was shorter than this, in ms, the loop is idle, and needs fewer turns. */
const IDLE_TURN = 0.05;
const WRITES_PER_IDLE_TURN = 4;

/** Writes in progress, to any file. */
let running = 0;

/** A write in both forms. Each returns the number of bytes written. */
export interface Write {
  /** Undefined if it must not block. */
  readonly blocking: (() => number) | undefined;
  readonly inPool: () => Promise<number>;
}

/**
 * Chooses between Node's thread pool and the calling thread, for the writes to a file. The pool costs two wake-ups of a
 * thread, which take half as long as a synced write to a fast disk. So a write blocks if the program has been doing
 * little else than waiting for one quick write to this file after the other. See ADR 018.
 */
export class BlockingWrites {
  readonly #elapsed: () => number;
  /** Moving averages, in ms. The disk counts as slow until it has proved otherwise. */
  #duration = DURATION_MAX;
  #gap = GAP_AT_START;
  #lastEnd: number;
  #writesBeforeTurn = 0;

  /** @param elapsed monotonic time in ms */
  constructor(elapsed: () => number) {
    this.#elapsed = elapsed;
    this.#lastEnd = elapsed();
  }

  async run({ blocking, inPool }: Write): Promise<number> {
    const start = this.#elapsed();
    // Writes to several files are faster in the pool, where they overlap.
    if (blocking === undefined || running > 0) this.#gap = GAP_AT_START;
    else this.#gap = Math.min(GAP_AT_START, average(this.#gap, start - this.#lastEnd));
    const blocks = blocking !== undefined && this.#duration < DURATION_MAX && this.#gap < GAP_MAX;
    running++;
    try {
      const count = blocks ? blocking() : await inPool();
      this.#lastEnd = this.#elapsed();
      if (blocking !== undefined) this.#duration = average(this.#duration, this.#lastEnd - start);
      if (blocks && --this.#writesBeforeTurn <= 0) await this.#turn();
      return count;
    } finally {
      running--;
    }
  }

  /** Lets timers and I/O run. Transactions that arrive meanwhile form the next group. */
  async #turn(): Promise<void> {
    await nextTurn();
    const isIdle = this.#elapsed() - this.#lastEnd < IDLE_TURN;
    this.#writesBeforeTurn = isIdle ? Math.min(WRITES_PER_IDLE_TURN, Math.floor(DURATION_MAX / this.#duration)) : 1;
  }
}

function average(before: number, value: number): number {
  return before + (value - before) * WEIGHT;
}
