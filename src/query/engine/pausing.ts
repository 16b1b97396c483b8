// How a query run pauses. Loops over rows are generators, which yield when the run's meter says so. Per-row work is
// done in plain functions, because a generator for each row and condition would be slow.
//
// A per-row function may follow a link whose read of related rows needs to pause. The link then saves that read and
// throws `Suspended`. The nearest loop catches it, yields, and calls the function again for the same row, which resumes
// the read. So a per-row function must have no side effects until it has followed all its links.

import type { Steps } from '../../platform/async/steps.js';
import type { Comparator } from './values.js';

/** Meters the time and memory of a query run. Each method may throw to abort the run. */
export interface RunMeter {
  /** Is called between small steps: true if the run must yield. */
  isDue(): boolean;
  /** Counts an estimate of the memory that the run takes, in bytes. */
  allocate(bytes: number): void;
  /** Counts other work, such as the elements of an array, as if that many rows had been read. */
  addWork(rows: number): void;
  /** Returns the items in order: the same list, or a new one. */
  sort<A>(items: A[], compare: Comparator<A>): Steps<A[]>;
  /** Runs a step of store maintenance, exempt from the query's limits, then pauses. Absent if the run cannot pause. */
  runShared?(step: () => void): Steps<void>;
}

/** The meter of a run that never pauses. */
export const UNMETERED: RunMeter = {
  isDue: () => false,
  allocate: () => undefined,
  addWork: () => undefined,
  // oxlint-disable-next-line require-yield
  *sort(items, compare) {
    return items.sort(compare);
  },
};

/** Thrown by a per-row function that needs to pause. The caller must yield, and then call it again. */
export class Suspended {
  /**
   * @param until a promise to wait for, if any
   * @param steps the read that has paused
   */
  constructor(
    readonly until?: unknown,
    readonly steps?: Steps<unknown>,
  ) {}
}

/** Calls a function until it is no longer suspended. */
export function* retried<A>(act: () => A): Steps<A> {
  for (;;) {
    try {
      return act();
    } catch (thrown) {
      yield untilOf(thrown);
    }
  }
}

/** Calls a function for each item, with pauses. */
export function* each<A>(meter: Pick<RunMeter, 'isDue'>, items: Iterable<A>, act: (item: A) => unknown): Steps<void> {
  for (const item of items) {
    if (meter.isDue()) yield;
    try {
      act(item);
    } catch (thrown) {
      yield untilOf(thrown);
      yield* retried(() => act(item));
    }
  }
}

/** Returns what a caught `Suspended` waits for. Rethrows any other error. */
export function untilOf(thrown: unknown): unknown {
  if (thrown instanceof Suspended) return thrown.until;
  throw thrown;
}
