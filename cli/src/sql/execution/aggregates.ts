// The states that a group keeps for its aggregates, and for its expressions that must have a single value.
import { accumulator } from 'memoir/internal';

import { refusal, type Place } from '../refusal.js';
import type { Expression, ExpressionOf, Value } from '../statement.js';
import { calculateIntegers } from './arithmetic.js';
import type { Evaluate } from './execution.js';
import { addIfNew, compare, fromStored, keyOf, toNumeric, type Numeric } from './values.js';

/** Receives one value for each row of a group, and computes a result from them. */
export interface State<Input = Value> {
  add(value: Input): void;
  result(): Value;
}

/** Counts what a state keeps against the budget. */
export interface StateMemory {
  /** A negative number releases values. */
  readonly hold: (values: number) => void;
  readonly textSize: (input: Value) => number;
}

type StateWithoutNulls = State<NonNullable<Value>>;

/**
 * An aggregate skips nulls, and with `distinct` the values that it has seen. Without any values, `count` is 0, and the
 * others are null.
 */
export function aggregateState(aggregate: ExpressionOf<'aggregate'>, memory: StateMemory): State {
  const state = functionState(aggregate, memory);
  const seen = aggregate.isDistinct ? new Set<unknown>() : undefined;
  return {
    add(value) {
      if (value === null) return;
      if (seen !== undefined) {
        if (!addIfNew(seen, keyOf([value]))) return;
        memory.hold(1 + memory.textSize(value));
      }
      state.add(value);
    },
    result: () => state.result(),
  };
}

/**
 * For an expression that is neither an aggregate nor a key, such as the name that goes with an id. Its result throws if
 * it has several values in the group: SQLite would pick any, and the answer would look right.
 *
 * @param evaluate computes the result for a group without rows
 */
export function singleValueState(expression: Expression, evaluate: Evaluate, memory: StateMemory): State {
  let first: Value | undefined;
  let hasSeveral = false;
  return {
    add(value) {
      if (first === undefined) {
        memory.hold(memory.textSize(value));
        first = value;
      } else if (!hasSeveral) hasSeveral = compare(first, value) !== 0;
    },
    result() {
      if (hasSeveral) throw severalValues(expression);
      return first === undefined ? evaluate() : first;
    },
  };
}

function severalValues(expression: Expression): Error {
  const name = expression.kind === 'column' ? expression.path.join('.') : 'this expression';
  return refusal(expression.place, `${name} has several values in a group: add it to GROUP BY, or use min() or max()`);
}

function functionState({ name, type, place }: ExpressionOf<'aggregate'>, memory: StateMemory): StateWithoutNulls {
  switch (name) {
    case 'count':
      return countState();
    case 'min':
    case 'max':
      return extremeState(name, memory);
    case 'sum':
      return type === 'number' ? realState('sum', place) : integerSumState(place);
    case 'avg':
      return realState('average', place);
  }
}

function countState(): StateWithoutNulls {
  const count = accumulator('count');
  return { add: (value) => count.add(value, 1), result: () => count.result() as number };
}

/** The accumulator of `memoir/query` does not fit: it orders booleans, numbers and bigints by their type. */
function extremeState(name: 'min' | 'max', { hold, textSize }: StateMemory): StateWithoutNulls {
  let best: Value = null;
  return {
    add(value) {
      if (best !== null) {
        const order = compare(value, best);
        const isBetter = name === 'min' ? order < 0 : order > 0;
        if (!isBetter) return;
      }
      hold(textSize(value) - textSize(best));
      best = value;
    },
    result: () => best,
  };
}

/** The accumulator of `memoir/query` does not fit: it rounds a sum of numbers, where this one becomes a bigint. */
function integerSumState(place: Place): StateWithoutNulls {
  let sum: Numeric | null = null;
  return {
    add(value) {
      sum = calculateIntegers('+', sum ?? 0, toNumeric(value, place));
    },
    result: () => sum,
  };
}

/** The sum is exact, and only the result is rounded, so it does not depend on the order of the rows. */
function realState(kind: 'sum' | 'average', place: Place): StateWithoutNulls {
  const exact = accumulator(kind);
  return {
    add: (value) => exact.add(Number(toNumeric(value, place)), 1),
    result: () => fromStored(exact.result()),
  };
}
