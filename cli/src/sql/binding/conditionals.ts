// `case`, `coalesce` and `nullif`. Each function checks the types of its operands, and may throw a `Failure`.
import { refusal, type Place } from '../refusal.js';
import type { Expression } from '../statement.js';
import { cast } from './casts.js';
import { expression } from './nodes.js';
import { checkComparable, coerce, commonType, NUMERIC } from './types.js';

/** @param given one result for each condition, and then that of `else` */
export function caseWhen(conditions: readonly Expression[], given: readonly Expression[], place: Place): Expression {
  const results = withBooleansAsIntegers(withTimes(given));
  const operation = { kind: 'case', conditionCount: conditions.length } as const;
  return expression(operation, commonType(results.map(({ type }) => type)), place, [...conditions, ...results]);
}

export function coalesce(given: readonly Expression[], place: Place): Expression {
  const operands = withTimes(given);
  return expression({ kind: 'coalesce' }, commonType(operands.map(({ type }) => type)), place, operands);
}

export function nullif(left: Expression, right: Expression, place: Place): Expression {
  const [value, other] = withTimes([left, right]) as [Expression, Expression];
  // In SQLite, `nullif(n, '7')` is never null for a number, even where `n = '7'` is true.
  if (coerce(value, other) !== value || coerce(other, value) !== other)
    throw refusal(other.place, 'nullif() does not convert a literal: give it two values of the same type');
  checkComparable(value, other);
  return expression({ kind: 'nullif' }, value.type, place, [value, other]);
}

/** A constant time can only be written as text. */
function withTimes(operands: readonly Expression[]): readonly Expression[] {
  const time = operands.find(({ type }) => type === 'date');
  return time === undefined ? operands : operands.map((operand) => coerce(operand, time));
}

/** Beside numbers, a boolean is 1 or 0. */
function withBooleansAsIntegers(results: readonly Expression[]): readonly Expression[] {
  if (!results.some(({ type }) => type !== 'boolean' && NUMERIC.includes(type))) return results;
  return results.map((result) => (result.type === 'boolean' ? cast(result, 'integer') : result));
}
