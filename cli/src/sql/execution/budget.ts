import { formatCount, LIMITS } from '../limits.js';
import { refusal, type Place } from '../refusal.js';

/** Steps that each row of a table adds to the limit, so that work in proportion to the tables is never refused. */
const STEPS_PER_ROW = 20;
/** The same for values that are held. */
const VALUES_PER_ROW = 30;
const VALUES_PER_FIELD = 4;

/** Ends a statement that works too long or holds too much. It counts, so that every machine has the same outcome. */
export class Budget {
  readonly #steps: number;
  readonly #values: number;
  #spent = 0;
  #held = 0;

  /**
   * @param rows the rows in the tables of the statement
   * @param fields the values in those rows
   * @param steps replaces the usual limit of work
   */
  constructor(rows: number, fields: number, steps = LIMITS.steps + STEPS_PER_ROW * rows) {
    this.#steps = steps;
    this.#values = LIMITS.values + VALUES_PER_ROW * rows + VALUES_PER_FIELD * fields;
  }

  get spent(): number {
    return this.#spent;
  }

  /** A step is about the work of reading a row and testing a short condition. @throws `Failure` */
  spend(steps: number, place: Place): void {
    this.#spent += steps;
    if (this.#spent <= this.#steps) return;
    const advice = 'join tables with =, narrow the conditions, or give "memoir sql" a higher --max-steps';
    throw refusal(place, `the statement takes more than ${formatCount(this.#steps)} steps: ${advice}`);
  }

  /** A negative number releases values. @throws `Failure` */
  hold(values: number, place: Place): void {
    this.#held += values;
    if (this.#held <= this.#values) return;
    const advice = 'add LIMIT, select fewer columns, or narrow the conditions';
    throw refusal(place, `the statement holds more than ${formatCount(this.#values)} values in memory: ${advice}`);
  }
}
