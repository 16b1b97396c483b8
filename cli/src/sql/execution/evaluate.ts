// Compiles expressions to functions of the current rows.
import { refusal } from '../refusal.js';
import type { Expression, ExpressionOf, Value } from '../statement.js';
import { calculateIntegers, calculateReals } from './arithmetic.js';
import { compileColumn, type Evaluate, type Execution } from './execution.js';
import { compileCall } from './functions.js';
import { LikePattern } from './like.js';
import { and, asPredicate, comparison, InSet, not, or, type Predicate } from './logic.js';
import { compileExists, compileInSelect, compileScalarSelect } from './subqueries.js';
import { compare, describeType, toNumeric } from './values.js';

/**
 * Is asked for each node of an expression, from the top down, and may compile it in its own way: that is how aggregates
 * read their group. It returns undefined for a node that is compiled as usual.
 */
export type Substitute = (node: Expression) => Evaluate | undefined;

/** @param substitute is needed if the expression has an aggregate */
export function compile(expression: Expression, execution: Execution, substitute?: Substitute): Evaluate {
  const substituted = substitute?.(expression);
  if (substituted !== undefined) return substituted;
  const compileOperand = (operand: Expression): Evaluate => compile(operand, execution, substitute);
  const compilePredicate = (operand: Expression): Predicate => asPredicate(operand, compileOperand(operand));
  const { operands } = expression;
  switch (expression.kind) {
    case 'constant':
      return () => expression.value;
    case 'column':
      return compileColumn(expression, execution);
    case 'arithmetic':
      return compileArithmetic(expression, compileOperand(operands[0]!), compileOperand(operands[1]!));
    case 'comparison':
      return comparison(expression.operator, compileOperand(operands[0]!), compileOperand(operands[1]!));
    case 'and':
      return and(operands.map(compilePredicate));
    case 'or':
      return or(operands.map(compilePredicate));
    case 'not':
      return not(compilePredicate(operands[0]!));
    case 'coalesce':
      return compileCoalesce(operands.map(compileOperand));
    case 'nullif':
      return compileNullif(compileOperand(operands[0]!), compileOperand(operands[1]!));
    case 'case': {
      const conditions = operands.slice(0, expression.conditionCount).map(compilePredicate);
      return compileCase(conditions, operands.slice(conditions.length).map(compileOperand));
    }
    case 'cast':
    case 'function':
      return compileCall(expression, operands.map(compileOperand), execution);
    case 'in':
      return compileIn(operands, compileOperand);
    case 'like':
      return compileLike(expression, compileOperand(operands[0]!), compileOperand(operands[1]!), execution);
    case 'exists':
      return compileExists(expression.select, execution);
    case 'inSelect':
      return compileInSelect(compileOperand(operands[0]!), expression.select, execution);
    case 'scalarSelect':
      return compileScalarSelect(expression, execution);
    case 'aggregate':
      throw new Error('an aggregate is computed by its group');
  }
}

/** Compiles the conditions of a clause. The current rows pass if all are true: unknown rejects them, as false does. */
export function compileFilter(
  conditions: readonly Expression[],
  execution: Execution,
  substitute?: Substitute,
): () => boolean {
  const predicates = conditions.map((condition) => asPredicate(condition, compile(condition, execution, substitute)));
  return () => {
    for (const predicate of predicates) if (predicate() !== true) return false;
    return true;
  };
}

function compileArithmetic(expression: ExpressionOf<'arithmetic'>, left: Evaluate, right: Evaluate): Evaluate {
  const { operator, type, operands } = expression;
  return () => {
    const leftValue = left();
    const rightValue = right();
    if (leftValue === null || rightValue === null) return null;
    const a = toNumeric(leftValue, operands[0]!.place);
    const b = toNumeric(rightValue, operands[1]!.place);
    return type === 'number' ? calculateReals(operator, Number(a), Number(b)) : calculateIntegers(operator, a, b);
  };
}

function compileCoalesce(operands: readonly Evaluate[]): Evaluate {
  return () => {
    for (const operand of operands) {
      const value = operand();
      if (value !== null) return value;
    }
    return null;
  };
}

function compileNullif(left: Evaluate, right: Evaluate): Evaluate {
  return () => {
    const value = left();
    return compare(value, right()) === 0 ? null : value;
  };
}

/** Evaluates only the result that it returns. The last one is that of `else`. */
function compileCase(conditions: readonly Predicate[], results: readonly Evaluate[]): Evaluate {
  return () => {
    let index = 0;
    while (index < conditions.length && conditions[index]!() !== true) index++;
    return results[index]!();
  };
}

/** The constants of the list become a set. Each other item is compared by itself. */
function compileIn(
  [operand, ...items]: readonly Expression[],
  compileOperand: (operand: Expression) => Evaluate,
): Predicate {
  const value = compileOperand(operand!);
  const constants = new InSet();
  const comparisons: Predicate[] = [];
  for (const item of items) {
    if (item.kind === 'constant') constants.add(item.value);
    else comparisons.push(comparison('=', value, compileOperand(item)));
  }
  return or([() => constants.contains(value()), ...comparisons]);
}

function compileLike(like: ExpressionOf<'like'>, text: Evaluate, pattern: Evaluate, { budget }: Execution): Predicate {
  const spend = (steps: number): void => budget.spend(steps, like.place);
  const toText = (value: NonNullable<Value>): string => {
    if (value instanceof Date) return value.toISOString();
    if (typeof value !== 'object') return String(value);
    throw refusal(like.place, `LIKE needs text, but a row has ${describeType(value)}`);
  };
  // Most patterns are constants, so the last one is kept.
  let last: { readonly patternValue: Value; readonly parsed: LikePattern } | undefined;
  return () => {
    const textValue = text();
    const patternValue = pattern();
    if (textValue === null || patternValue === null) return null;
    if (last?.patternValue !== patternValue)
      last = { patternValue, parsed: new LikePattern(toText(patternValue), like.escape, like.foldsAllLetters) };
    return last.parsed.matches(toText(textValue), spend);
  };
}
