// The budget ends a statement that works too long or holds too much. It counts steps and values, not time and bytes, so
// that a statement has the same outcome on every machine.
//
// Callers must:
// - `spend` for work that can grow with the data, while they do it: for each row that is read or joined, each lookup,
//   each run of a subquery, and the characters that `like` and functions read.
// - `hold` the values that they collect to sort, group or remove duplicates, and `release` them when they drop them.
//   The rows that a table access keeps do not count: they are references to rows that the view holds anyway.
//
// They can rely on:
// - The call that exceeds a limit throws, so no caller checks anything.
// - The default limits grow with the tables, so a statement may read each of its rows several times, at any size.
import { formatCount, LIMITS } from '../limits.js';
import { refusal, type Place } from '../refusal.js';
import { expressionsIn, type Expression, type Select, type Value } from '../statement.js';

/** The amounts that each row of a table, and each value in it, add to the default limits. */
const STEPS_PER_ROW = 20;
const VALUES_PER_ROW = 30;
const VALUES_PER_FIELD = 4;

/** Nodes of expressions whose evaluation counts as one step. */
const NODES_PER_STEP = 25;

/** The size of all tables of a statement. */
interface InputSize {
  readonly rows: number;
  /** The values in those rows. */
  readonly fields: number;
}

export class Budget {
  readonly #maxSteps: number;
  readonly #maxValues: number;
  #spent = 0;
  #held = 0;

  constructor({ rows, fields }: InputSize, maxSteps = LIMITS.steps + STEPS_PER_ROW * rows) {
    this.#maxSteps = maxSteps;
    this.#maxValues = LIMITS.values + VALUES_PER_ROW * rows + VALUES_PER_FIELD * fields;
  }

  /** A step is about the work of reading a row and testing a short condition. @throws `Failure` */
  spend(steps: number, place: Place): void {
    this.#spent += steps;
    if (this.#spent <= this.#maxSteps) return;
    const advice = 'join tables with =, narrow the conditions, or give "memoir sql" a higher --max-steps';
    throw refusal(place, `the statement takes more than ${formatCount(this.#maxSteps)} steps: ${advice}`);
  }

  /** @throws `Failure` */
  hold(values: number, place: Place): void {
    this.#held += values;
    if (this.#held <= this.#maxValues) return;
    const advice = 'add LIMIT, select fewer columns, or narrow the conditions';
    throw refusal(place, `the statement holds more than ${formatCount(this.#maxValues)} values in memory: ${advice}`);
  }

  release(values: number): void {
    this.#held -= values;
  }
}

/** Counts the rows that one run of a `select` holds against the budget. */
export class HeldRows {
  readonly #budget: Budget;
  readonly #sizeOf: (row: readonly Value[]) => number;
  readonly #place: Place;
  #values = 0;

  /** @param sizeOf the memory of a row, counted in values */
  constructor(budget: Budget, sizeOf: (row: readonly Value[]) => number, place: Place) {
    this.#budget = budget;
    this.#sizeOf = sizeOf;
    this.#place = place;
  }

  holdRow(row: readonly Value[]): void {
    const values = this.#sizeOf(row);
    this.#values += values;
    this.#budget.hold(values, this.#place);
  }

  releaseRow(row: readonly Value[]): void {
    this.#release(this.#sizeOf(row));
  }

  releaseAll(): void {
    this.#release(this.#values);
  }

  #release(values: number): void {
    this.#values -= values;
    this.#budget.release(values);
  }
}

/** The steps that one row of a `select` counts for: more than one if its expressions are large. */
export function stepsPerRowOf(select: Select): number {
  let nodes = 0;
  for (const expression of expressionsIn(select)) nodes += evaluatedNodes(expression);
  return Math.max(1, nodes / NODES_PER_STEP);
}

/** The constants of `in` do not count, because they are a set. A subquery spends for its own work. */
function evaluatedNodes({ kind, operands }: Expression): number {
  const evaluated = kind === 'in' ? operands.filter((operand) => operand.kind !== 'constant') : operands;
  return evaluated.reduce((sum, operand) => sum + evaluatedNodes(operand), 1);
}

/** Where an error about the budget of a whole `select` points: at its first output column. */
export function placeOfSelect({ outputs }: Select): Place {
  return outputs[0]!.expression.place;
}
