// Applies operators to operands that are bound already. Each function checks their types, and may throw a `Failure`.
import { refusal, type Place } from '../refusal.js';
import type { ArithmeticOperator, ComparisonOperator, Expression, Select } from '../statement.js';
import { constant, expression } from './nodes.js';
import { checkComparable, checkType, coerce, numericType } from './types.js';

const ONE_CHARACTER = /^.$/su;

export function comparison(
  operator: ComparisonOperator,
  left: Expression,
  right: Expression,
  place: Place,
): Expression {
  const coercedLeft = coerce(left, right);
  const coercedRight = coerce(right, left);
  checkComparable(coercedLeft, coercedRight);
  return expression({ kind: 'comparison', operator }, 'boolean', place, [coercedLeft, coercedRight]);
}

export function arithmetic(
  operator: ArithmeticOperator,
  left: Expression,
  right: Expression,
  place: Place,
): Expression {
  return expression({ kind: 'arithmetic', operator }, numericType([left, right], operator), place, [left, right]);
}

export function not(condition: Expression): Expression {
  return expression({ kind: 'not' }, 'boolean', condition.place, [condition]);
}

export function isNull(value: Expression, place: Place): Expression {
  return comparison('is', value, constant(null, 'null', place), place);
}

/** `is true`, `is false`, and with null `is unknown`. */
export function hasTruthValue(condition: Expression, truth: boolean | null, place: Place): Expression {
  // A number such as 2 is true, but does not equal `true`. Its negation is a boolean, so both sides are negated.
  const opposite = truth === null ? null : !truth;
  return comparison('is', not(condition), constant(opposite, 'boolean', place), place);
}

export function between(value: Expression, low: Expression, high: Expression, place: Place): Expression {
  const bounds = [comparison('>=', value, low, place), comparison('<=', value, high, place)];
  return expression({ kind: 'and' }, 'boolean', place, bounds);
}

export function inList(value: Expression, items: readonly Expression[], place: Place): Expression {
  // A constant on the left may be coerced to another type for each item, so each needs a comparison of its own.
  if (value.kind === 'constant') {
    const comparisons = items.map((item) => comparison('=', value, item, place));
    return expression({ kind: 'or' }, 'boolean', place, comparisons);
  }
  const list = items.map((item) => {
    const coerced = coerce(item, value);
    checkComparable(value, coerced);
    return coerced;
  });
  return expression({ kind: 'in' }, 'boolean', place, [value, ...list]);
}

export function inSelect(value: Expression, select: Select, place: Place): Expression {
  const [output, extra] = select.outputs;
  if (extra !== undefined) throw refusal(extra.expression.place, 'the subquery of IN must have one column');
  const coerced = coerce(value, output!.expression);
  checkComparable(coerced, output!.expression);
  return expression({ kind: 'inSelect', select }, 'boolean', place, [coerced]);
}

export function scalarSelect(select: Select, place: Place): Expression {
  const [output, extra] = select.outputs;
  if (extra !== undefined) throw refusal(extra.expression.place, 'a subquery as a value must have one column');
  return expression({ kind: 'scalarSelect', select }, output!.expression.type, place);
}

interface Like {
  readonly text: Expression;
  readonly pattern: Expression;
  readonly escape: Expression | undefined;
  readonly foldsAllLetters: boolean;
}

export function like({ text, pattern, escape, foldsAllLetters }: Like, place: Place): Expression {
  checkType(text, ['text', 'integer', 'bigint', 'number', 'date'], 'LIKE needs text');
  checkType(pattern, ['text'], 'LIKE needs text');
  const character = escape === undefined ? undefined : escapeCharacter(escape);
  return expression({ kind: 'like', escape: character, foldsAllLetters }, 'boolean', place, [text, pattern]);
}

function escapeCharacter(escape: Expression): string {
  const value = escape.kind === 'constant' ? escape.value : undefined;
  if (typeof value === 'string' && ONE_CHARACTER.test(value)) return value;
  throw refusal(escape.place, "ESCAPE needs one character, such as '!'");
}
