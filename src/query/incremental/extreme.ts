import type { Steps } from '../../platform/async/steps.js';
import type { Accumulator } from '../engine/groups.js';
import { each, type RunMeter } from '../engine/pausing.js';
import { compareValues, type Comparator } from '../engine/values.js';
import { positionOf } from './sorted.js';

/** How many different values are kept at first, and the factor by which that grows when all of them have left. */
const CAPACITY = 16;
const GROWTH = 4;

const descending: Comparator = (a, b) => compareValues(b, a);

/**
 * The minimum or maximum of a group whose rows come and go. It keeps the best few values, without gaps and with their
 * counts. When all of those have left and the group may have others, it is drained: the caller must refill it.
 */
export class Extreme implements Accumulator {
  readonly #compare: Comparator;
  /** The best different values in order, and how many rows have each. */
  #values: unknown[] = [];
  #counts: number[] = [];
  #capacity = CAPACITY;
  /** True if the group has no other values. */
  #isComplete = true;

  constructor(kind: 'min' | 'max') {
    this.#compare = kind === 'min' ? compareValues : descending;
  }

  /** True if the result is unknown until `refill` or `startFrom` is called. */
  get isDrained(): boolean {
    return !this.#isComplete && this.#values.length === 0;
  }

  add(value: unknown, sign: 1 | -1): void {
    const values = this.#values;
    const counts = this.#counts;
    if (value === null) return;
    if (!this.#tracks(value)) return;
    const at = positionOf(values, value, this.#compare);
    const isKnown = at < values.length && this.#compare(values[at], value) === 0;
    if (!isKnown) {
      values.splice(at, 0, value);
      counts.splice(at, 0, 0);
    }
    counts[at]! += sign;
    if (counts[at] === 0) {
      values.splice(at, 1);
      counts.splice(at, 1);
    }
    this.#trim();
  }

  /** Other rows may have the same value. Counting too few is safe: it only drains the measure sooner. */
  startFrom(best: unknown): void {
    this.#isComplete = true;
    this.add(best, 1);
    this.#isComplete = best === null;
  }

  /** Starts again from the values of all rows, and keeps more of them, so that refills become rarer. */
  *refill(meter: RunMeter, all: unknown[]): Steps<void> {
    this.#values = [];
    this.#counts = [];
    this.#isComplete = true;
    this.#capacity *= GROWTH;
    // In this order, each value is appended or ignored.
    yield* each(meter, yield* meter.sort(all, this.#compare), (value) => this.add(value, 1));
  }

  result(): unknown {
    return this.#values[0] ?? null;
  }

  /** False for a value past the last one that is kept, if values that were dropped may lie between them. */
  #tracks(value: unknown): boolean {
    if (this.#isComplete) return true;
    return this.#values.length > 0 && this.#compare(value, this.#values.at(-1)) <= 0;
  }

  #trim(): void {
    if (this.#values.length <= this.#capacity) return;
    this.#values.pop();
    this.#counts.pop();
    this.#isComplete = false;
  }
}
