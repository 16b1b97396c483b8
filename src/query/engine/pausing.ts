// How a run pauses. Loops over rows are generators, which yield when the meter of their run says so. What is done for
// one row is a plain function, because a generator for each row and condition would be slow.
//
// Such a function may follow a link, and the read of the related rows may pause. The link then keeps that read and
// throws `Suspended`. The nearest loop catches it, yields, and calls the function for the same row again, whereupon the
// link continues its read. So a function for one row must change nothing before it has followed all its links.

import type { Steps } from '../../platform/async/steps.js';
import type { Comparator } from './values.js';

/** Watches a run. Each method may throw to end it. */
export interface RunMeter {
  /** Is called between small steps: true if the run must yield. */
  isDue(): boolean;
  /** Counts an estimate of the memory that the run takes, in bytes. */
  allocate(bytes: number): void;
  /** Counts other work, such as the elements of an array, as if that many rows had been read. */
  addWork(rows: number): void;
  /** Returns the items in order: the same list, or a new one. */
  sort<A>(items: A[], compare: Comparator<A>): Steps<A[]>;
  /** Runs a long step of the store's own work, which no limit counts, then pauses. Absent if the run cannot pause. */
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

/** Thrown by a function for one row that must be called again after a pause. */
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

/** What a suspended function waits for. Throws anything else again. */
export function untilOf(thrown: unknown): unknown {
  if (thrown instanceof Suspended) return thrown.until;
  throw thrown;
}
