import { accumulator } from 'memoir/internal';

import type { ExpressionOf, Value } from '../statement.js';
import { calculateIntegers, compare, numberOf, valueOf, type Numeric } from './values.js';

/** Summarizes the values of a group. It gets no nulls. */
export interface Aggregator {
  add(value: NonNullable<Value>): void;
  result(): Value;
}

export function aggregatorOf({ name, type, place }: ExpressionOf<'aggregate'>): Aggregator {
  if (name === 'count') return folding<number>(0, (count) => count + 1);
  if (name === 'min' || name === 'max') {
    const sign = name === 'min' ? -1 : 1;
    return folding<Value>(null, (best, value) => (best === null || sign * compare(value, best) > 0 ? value : best));
  }
  if (type !== 'number')
    return folding<Numeric | null>(null, (sum, value) => calculateIntegers('+', sum ?? 0, numberOf(value, place)));
  const exact = accumulator(name === 'sum' ? 'sum' : 'average');
  let isEmpty = true;
  return {
    add(value) {
      isEmpty = false;
      exact.add(Number(numberOf(value, place)), 1);
    },
    result: () => (isEmpty ? null : valueOf(exact.result())),
  };
}

function folding<A extends Value>(first: A, next: (state: A, value: NonNullable<Value>) => A): Aggregator {
  let state = first;
  return {
    add(value) {
      state = next(state, value);
    },
    result: () => state,
  };
}
