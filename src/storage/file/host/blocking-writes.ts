import { performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';

import { resolvedNow } from '../../../platform/async/steps.js';

/** Captured at load: a test's fake timers can replace the import, and a commit would then wait for them. */
const inNextTurn = setImmediate;

/** False if timers were already fake at load. Writes then never block, as they could not yield to the event loop. */
const canTurn = hasRealTimers();

/**
 * Writes block only while they take less than this on average, in ms: on a slower disk, blocking would gain little. A
 * lower limit would exclude fast disks, too, since a write through the pool takes 0.5 ms on a busy machine.
 */
const DURATION_MAX = 1;

/**
 * The limit for the average time between two writes, in ms. That includes all other work of the event loop. After a
 * write in the pool, the next transaction alone can take 0.3 ms, since the caches of the processor are cold. With a
 * limit near that, writes would stay in the pool once they are there.
 */
const GAP_MAX = 1;

/** The weight of the newest value in the averages. */
const WEIGHT = 1 / 16;

/**
 * The cap on each measured gap, so that a single pause does not disable blocking writes. The average starts at this
 * value, and is reset to it by a write that must not block. About 15 quick writes then re-enable blocking.
 */
const LONG_GAP = 2.5 * GAP_MAX;

/** The event loop is idle while its turns have no I/O and are shorter than this, in ms. An empty one takes 0.05. */
const IDLE_TURN = 0.1;

/** The longest run of blocking writes before they yield to an idle event loop, in ms. */
const SLICE_MAX = 1;

/** The maximum number of writes between yields to the event loop, in case a test's fake timers stop the clock. */
const SLICE_WRITES_MAX = 16;

/** Writes in progress, to any file. */
let running = 0;

/** A write in two forms: blocking, and through the thread pool. Each returns the number of bytes written. */
export interface Write {
  /** Undefined if the write must not block. */
  readonly blocking: (() => number) | undefined;
  readonly inPool: () => Promise<number>;
}

/**
 * Chooses between Node's thread pool and the calling thread, for the writes to a file. The pool costs two wake-ups of a
 * thread, which take half as long as a synced write to a fast disk. So a write blocks if the program has been doing
 * little else than waiting for one quick write to this file after the other.
 * See src/storage/README.md#blocking-writes.
 */
export class BlockingWrites {
  readonly #elapsed: () => number;
  readonly #countEvents: () => number;
  /** Moving averages, in ms. The disk counts as slow until it has proved otherwise. */
  #duration = DURATION_MAX;
  #gap = LONG_GAP;
  #lastEnd: number;
  /** The I/O event count at the last event loop turn, and whether that turn had I/O other than our own write. */
  #events = 0;
  #hadIo = false;
  /** When the event loop last had other work, and when it has to turn again. */
  #busyAt: number;
  #turnAt: number;
  #writesSinceTurn = 0;

  /** @param elapsed monotonic time in ms @param countEvents the I/O events that the event loop has handled */
  constructor(elapsed: () => number, countEvents = countLoopEvents) {
    this.#elapsed = elapsed;
    this.#countEvents = countEvents;
    this.#lastEnd = this.#busyAt = this.#turnAt = elapsed();
  }

  run({ blocking, inPool }: Write): Promise<number> {
    const start = this.#elapsed();
    // Count concurrent writes or I/O as a long gap, since the pool lets them overlap with this write. Rare I/O, such as
    // the lock's heartbeat, hardly changes the average.
    const gap = running > 0 || this.#hadIo ? LONG_GAP : Math.min(LONG_GAP, start - this.#lastEnd);
    this.#gap = blocking === undefined ? LONG_GAP : average(this.#gap, gap);
    if (blocking === undefined || !canTurn) return this.#runInPool(inPool, undefined);
    if (running > 0 || this.#duration >= DURATION_MAX || this.#gap >= GAP_MAX) return this.#runInPool(inPool, start);
    try {
      const count = blocking();
      this.#end(start);
      const isTurnDue = this.#lastEnd >= this.#turnAt || ++this.#writesSinceTurn >= SLICE_WRITES_MAX;
      return isTurnDue ? this.#afterTurn(count) : resolvedNow(count);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #runInPool(write: Write['inPool'], start: number | undefined): Promise<number> {
    running++;
    try {
      const count = await write();
      this.#end(start);
      this.#checkIo(1);
      return count;
    } finally {
      running--;
    }
  }

  /** @param start undefined for a write that must not block, whose duration says nothing about those that may */
  #end(start: number | undefined): void {
    this.#lastEnd = this.#elapsed();
    if (start !== undefined) this.#duration = average(this.#duration, this.#lastEnd - start);
  }

  /** Lets timers and I/O run before a write ends. Transactions that arrive meanwhile form the next group. */
  #afterTurn(count: number): Promise<number> {
    running++;
    // Use a callback: yielding through `node:timers/promises` takes 50% longer.
    return new Promise((resolve) => {
      inNextTurn(() => {
        running--;
        this.#scheduleTurn();
        resolve(count);
      });
    });
  }

  /** Call after a yield, to schedule the next. New work waits at most as long as the loop was idle, plus one write. */
  #scheduleTurn(): void {
    const now = this.#elapsed();
    this.#checkIo(0);
    if (this.#hadIo || now - this.#lastEnd >= IDLE_TURN) this.#busyAt = now;
    this.#turnAt = now + Math.min(SLICE_MAX, now - this.#busyAt);
    this.#writesSinceTurn = 0;
  }

  /** @param own 1 after a write in the pool: libuv counts the event that ends it only after its callback has run */
  #checkIo(own: number): void {
    const events = this.#countEvents();
    this.#hadIo = events > this.#events;
    this.#events = events + own;
  }
}

function average(before: number, value: number): number {
  return before + (value - before) * WEIGHT;
}

/**
 * Detects fake timers. The real `setImmediate` returns an `Immediate`: see
 * https://nodejs.org/api/timers.html#class-immediate.
 */
function hasRealTimers(): boolean {
  const probe = inNextTurn(() => {});
  clearImmediate(probe);
  return (probe as object | undefined)?.constructor.name === 'Immediate';
}

/** See `uvMetricsInfo` in https://nodejs.org/api/perf_hooks.html. Always 0 in runtimes that lack it. */
function countLoopEvents(): number {
  const timing = performance.nodeTiming as Partial<typeof performance.nodeTiming> | undefined;
  return timing?.uvMetricsInfo?.events ?? 0;
}
