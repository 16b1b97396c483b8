import { platform, type Steps } from '../../../core/facade.js';
import type { Condition, RunMeter } from '../../../query/facade.js';
import { limitExceeded } from '../http/problems.js';
import type { Limits } from '../limits.js';
import type { Charge } from './memory-account.js';
import type { Scheduler } from './scheduler.js';

/** Memory is charged in amounts of at least this many bytes. */
const CHARGED_BYTES = 2 ** 16;

/** Up to this many items are sorted without a pause. */
const SORTED_AT_ONCE = 32;

/** An always-true condition that counts each row towards `workPerQuery`, if the run has a `QueryMeter`. */
export const COUNT_ROW: Condition = {
  kind: 'custom',
  alwaysHolds: true,
  test(_, run) {
    (run as { readonly meter: RunMeter }).meter.addWork(1);
    return true;
  },
};

/** Pauses one run of a query when its time slice is over, and ends it if it takes too much time, work or memory. */
export class QueryMeter implements RunMeter {
  /** How often the run has asked `isDue`: a measure of its cost. */
  steps = 0;
  readonly #scheduler: Scheduler;
  readonly #limits: Limits;
  readonly #charge: Charge;
  #rows = 0;
  #uncharged = 0;
  /** The time of its slices up to `#countedUntil`, in ms. */
  #ms = 0;
  #countedUntil = platform.elapsed();

  /** @param charge grows by what the run allocates; the caller releases that */
  constructor({ scheduler, limits }: { readonly scheduler: Scheduler; readonly limits: Limits }, charge: Charge) {
    this.#scheduler = scheduler;
    this.#limits = limits;
    this.#charge = charge;
  }

  isDue(): boolean {
    this.steps++;
    if (!this.#scheduler.isDue()) return false;
    const now = platform.elapsed();
    this.#ms += now - Math.max(this.#countedUntil, this.#scheduler.sliceStart);
    this.#countedUntil = now;
    if (this.#ms > this.#limits.msPerQuery) throw limitExceeded(this.#limits, 'msPerQuery');
    return true;
  }

  *runShared(step: () => void): Steps<void> {
    step();
    this.#countedUntil = platform.elapsed();
    if (this.#scheduler.isDue(true)) yield;
  }

  allocate(bytes: number): void {
    this.#uncharged += bytes;
    if (this.#uncharged < CHARGED_BYTES) return;
    this.#charge.add(this.#uncharged);
    this.#uncharged = 0;
  }

  addWork(rows: number): void {
    this.#rows += rows;
    if (this.#rows > this.#limits.workPerQuery) throw limitExceeded(this.#limits, 'workPerQuery');
  }

  /** A merge sort, which is stable like the built-in one. */
  *sort<A>(items: A[], compare: (a: A, b: A) => number): Steps<A[]> {
    if (this.isDue()) yield;
    if (items.length <= SORTED_AT_ONCE) return items.sort(compare);
    const middle = items.length >>> 1;
    const left = yield* this.sort(items.slice(0, middle), compare);
    const right = yield* this.sort(items.slice(middle), compare);
    if (compare(left.at(-1)!, right[0]!) <= 0) return left.concat(right);
    let l = 0;
    let r = 0;
    while (l < left.length || r < right.length) {
      if (this.isDue()) yield;
      const takesLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
      items[l + r] = takesLeft ? left[l++]! : right[r++]!;
    }
    return items;
  }
}
