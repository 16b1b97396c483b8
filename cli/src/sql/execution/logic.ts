// SQL's three-valued logic. A condition is true, false or unknown, and unknown is null.
//
// Callers must pass an operand through `asPredicate` before they use it as a condition, because it may be a number.
//
// They can rely on:
// - A comparison with null is unknown. Only `is` is always true or false.
// - `and` is false if an operand is false, and `or` is true if one is true. Otherwise an unknown operand makes them
//   unknown. They evaluate their operands from left to right, and stop at the one that decides.
// - `not` of unknown is unknown. So "is not true" and "is false" differ, and a clause keeps a row only if it is true.
// - `x in (a, b)` is `x = a or x = b`. Without any values it is false, even if x is null.
import type { ComparisonOperator, Expression, Value } from '../statement.js';
import type { Evaluate } from './execution.js';
import { addIfNew, compare, keyOf, toNumeric } from './values.js';

/** Null is unknown. */
export type Truth = boolean | null;

/** Computes a condition from the current rows. */
export type Predicate = () => Truth;

/** For each operator: whether it holds for a result of `compare`. */
const COMPARISONS: Readonly<Record<Exclude<ComparisonOperator, 'is'>, (order: number) => boolean>> = {
  '=': (order) => order === 0,
  '<>': (order) => order !== 0,
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
};

/** A number is true unless it is 0. @param evaluate the compiled form of the expression */
export function asPredicate({ type, place }: Expression, evaluate: Evaluate): Predicate {
  if (type === 'boolean') return evaluate as Predicate;
  return () => {
    const value = evaluate();
    return value === null ? null : Number(toNumeric(value, place)) !== 0;
  };
}

export function and(operands: readonly Predicate[]): Predicate {
  return () => {
    let hasUnknown = false;
    for (const operand of operands) {
      const truth = operand();
      if (truth === false) return false;
      if (truth === null) hasUnknown = true;
    }
    return hasUnknown ? null : true;
  };
}

export function or(operands: readonly Predicate[]): Predicate {
  return () => {
    let hasUnknown = false;
    for (const operand of operands) {
      const truth = operand();
      if (truth === true) return true;
      if (truth === null) hasUnknown = true;
    }
    return hasUnknown ? null : false;
  };
}

export function not(operand: Predicate): Predicate {
  return () => {
    const truth = operand();
    return truth === null ? null : !truth;
  };
}

export function comparison(operator: ComparisonOperator, left: Evaluate, right: Evaluate): Predicate {
  if (operator === 'is') return () => compare(left(), right()) === 0;
  const holds = COMPARISONS[operator];
  return () => {
    const a = left();
    const b = right();
    return a === null || b === null ? null : holds(compare(a, b));
  };
}

/** The values on the right side of `in`. */
export class InSet {
  readonly #keys = new Set<unknown>();
  #hasNull = false;

  /** The number of distinct values, including null. */
  get size(): number {
    return this.#keys.size;
  }

  /** Returns true if the value is new. */
  add(value: Value): boolean {
    if (value === null) this.#hasNull = true;
    return addIfNew(this.#keys, keyOf([value]));
  }

  contains(value: Value): Truth {
    if (this.#keys.size === 0) return false;
    if (value === null) return null;
    if (this.#keys.has(keyOf([value]))) return true;
    return this.#hasNull ? null : false;
  }
}
