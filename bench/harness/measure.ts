import { setTimeout as sleep } from 'node:timers/promises';

/** The measurements of a process. */
export interface Measured {
  readonly figures: Readonly<Record<string, number>>;
}

/** V8 sweeps in other threads after a collection. They are done when they use less than `IDLE_MS` of a pause. */
const PAUSE_MS = 50;
const IDLE_MS = 2;
const PAUSES_MAX = 100;
const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** Runs a full garbage collection to its end, as `runtime.GC` does in Go. The process needs `--expose-gc`. */
export function collect(): void {
  globalThis.gc!();
  for (let pause = 0; pause < PAUSES_MAX; pause++) {
    const before = process.cpuUsage();
    Atomics.wait(sleeper, 0, 0, PAUSE_MS);
    const { user, system } = process.cpuUsage(before);
    if ((user + system) / 1000 < IDLE_MS) return;
  }
}

/** A closed store stays reachable until its background work has had a turn, which can be one in 16. */
const SETTLING_TURNS = 64;

/** Frees closed stores. Otherwise one can be counted before a measurement of memory, and be gone after it. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < SETTLING_TURNS; turn++) await sleep(0);
  collect();
  // Finalizers run in a later turn, and release more.
  await sleep(0);
}

/** Collects young objects, so that the next measurement does not include garbage of the previous one. */
export function collectYoung(): void {
  globalThis.gc!({ type: 'minor' });
}

/** Bytes in use after a garbage collection, on the heap and in typed arrays. */
export function bytesInUse(): number {
  // Some memory is released only by a second collection.
  globalThis.gc!();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/**
 * Measures a duration in ms: wall-clock time or processor time, whichever is less. Wall-clock time includes waiting for
 * a processor on a busy machine, and processor time includes the helper threads of the garbage collector. The time of
 * this thread is at most the lesser of the two.
 */
export class Stopwatch {
  #begin = 0;
  #used: NodeJS.CpuUsage | undefined;

  start(): this {
    this.#used = process.cpuUsage();
    this.#begin = performance.now();
    return this;
  }

  stop(): number {
    const clock = performance.now() - this.#begin;
    const { user, system } = process.cpuUsage(this.#used);
    return Math.min(clock, (user + system) / 1000);
  }
}

/** Collects the results of reads, so that V8 cannot remove them as dead code. */
export const sink = { sum: 0 };
