import type { Steps } from '../../platform/async/steps.js';
import type { Accumulator } from '../engine/groups.js';
import { each, type RunMeter } from '../engine/pausing.js';
import { compareValues, type Comparator } from '../engine/values.js';
import { positionOf } from './sorted.js';

/** The initial number of distinct values to keep, and the factor by which it grows at each refill. */
const CAPACITY = 16;
const GROWTH = 4;

const descending: Comparator = (a, b) => compareValues(b, a);

/**
 * Maintains a group's minimum or maximum as rows are added and removed. It keeps the few lowest or highest distinct
 * values, with counts. If all of those are removed while others may exist, it is *drained*, and must be refilled.
 */
export class Extreme implements Accumulator {
  readonly #compare: Comparator;
  /** The lowest (for `min`) or highest (for `max`) distinct values, in order, and the row count of each. */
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

  /** Starts from a known extreme, with a count of 1. Undercounting is safe: it only causes an earlier refill. */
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
    // Sort first, so that `add` only appends or ignores each value.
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
