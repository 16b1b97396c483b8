import { compilePath } from 'memoir/internal';

import { refusal } from '../refusal.js';
import type { ComparisonOperator, Expression, ExpressionOf, Select, Value } from '../statement.js';
import type { Evaluate, Execution } from './execution.js';
import { LikePattern } from './like.js';
import { calculateFloats, calculateIntegers, compare, describe, keyOf, numberOf, valueOf, ValueSet } from './values.js';

/** Compiles the parts of an expression that it knows better, such as aggregates. Undefined for the others. */
export type Substitute = (part: Expression) => Evaluate | undefined;

const COMPARISONS: Readonly<Record<ComparisonOperator, (order: number) => boolean>> = {
  is: (order) => order === 0,
  '=': (order) => order === 0,
  '<>': (order) => order !== 0,
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
};

/** Steps that the start of a subquery counts for. */
const SUBQUERY_STEPS = 4;
/** The most values that the remembered answers of a subquery hold. */
const REMEMBERED_MAX = 100_000;

/** Compiles an expression with SQL's rules for null. */
export function compile(expression: Expression, execution: Execution, substitute?: Substitute): Evaluate {
  const substituted = substitute?.(expression);
  if (substituted !== undefined) return substituted;
  const inner = (operand: Expression): Evaluate => compile(operand, execution, substitute);
  const { operands } = expression;
  switch (expression.kind) {
    case 'constant':
      return () => expression.value;
    case 'column': {
      const { rows } = execution;
      const { slot } = expression.source;
      const read = compilePath(expression.path);
      return () => valueOf(read(rows[slot]));
    }
    case 'arithmetic':
      return compileArithmetic(expression, inner(operands[0]!), inner(operands[1]!));
    case 'comparison':
      return compileComparison(expression.operator, inner(operands[0]!), inner(operands[1]!));
    case 'and':
    case 'or': {
      const tests = operands.map((operand) => truthOf(inner(operand), operand));
      return junction(tests, expression.kind === 'or');
    }
    case 'not': {
      const test = truthOf(inner(operands[0]!), operands[0]!);
      return () => {
        const truth = test();
        return truth === null ? null : !truth;
      };
    }
    case 'coalesce': {
      const choices = operands.map(inner);
      return () => choices.reduce<Value>((found, choice) => found ?? choice(), null);
    }
    case 'in':
      return compileIn(operands, inner);
    case 'like':
      return compileLike(expression, inner(operands[0]!), inner(operands[1]!), execution);
    case 'exists':
      return remembered(expression.select, execution, (results) => hasAny(results));
    case 'inSelect':
      return compileInSelect(expression.select, inner(operands[0]!), execution);
    case 'aggregate':
      throw new Error('an aggregate is computed by its group');
  }
}

/** Compiles conditions to a test of whether all are true. */
export function compileTest(
  conditions: readonly Expression[],
  execution: Execution,
  substitute?: Substitute,
): () => boolean {
  const tests = conditions.map((condition) => truthOf(compile(condition, execution, substitute), condition));
  return () => {
    for (const test of tests) if (test() !== true) return false;
    return true;
  };
}

/** True, false, or null for unknown. */
type Truth = () => boolean | null;

function truthOf(evaluate: Evaluate, { type, place }: Expression): Truth {
  if (type === 'boolean') return evaluate as Truth;
  return () => {
    const value = evaluate();
    return value === null ? null : Number(numberOf(value, place)) !== 0;
  };
}

/** @param decisive the truth of one operand that decides the whole: true for `or`, false for `and` */
function junction(tests: readonly Truth[], decisive: boolean): Truth {
  return () => {
    let result: boolean | null = !decisive;
    for (const test of tests) {
      const truth = test();
      if (truth === decisive) return decisive;
      if (truth === null) result = null;
    }
    return result;
  };
}

function compileComparison(operator: ComparisonOperator, left: Evaluate, right: Evaluate): Truth {
  const holds = COMPARISONS[operator];
  return () => {
    const a = left();
    const b = right();
    return (a === null || b === null) && operator !== 'is' ? null : holds(compare(a, b));
  };
}

function compileArithmetic(expression: ExpressionOf<'arithmetic'>, left: Evaluate, right: Evaluate): Evaluate {
  const { operator, type, operands } = expression;
  return () => {
    const first = left();
    const second = right();
    if (first === null || second === null) return null;
    const a = numberOf(first, operands[0]!.place);
    const b = numberOf(second, operands[1]!.place);
    return type === 'number' ? calculateFloats(operator, Number(a), Number(b)) : calculateIntegers(operator, a, b);
  };
}

function compileIn([operand, ...items]: readonly Expression[], inner: (part: Expression) => Evaluate): Truth {
  const value = inner(operand!);
  const constants = new ValueSet();
  const tests: Truth[] = [() => constants.has(value())];
  for (const item of items) {
    if (item.kind === 'constant') constants.add(item.value);
    else tests.push(compileComparison('=', value, inner(item)));
  }
  return junction(tests, true);
}

function compileLike(like: ExpressionOf<'like'>, value: Evaluate, pattern: Evaluate, { budget }: Execution): Truth {
  const spend = (steps: number): void => budget.spend(steps, like.place);
  const textOf = (given: NonNullable<Value>): string => {
    if (given instanceof Date) return given.toISOString();
    if (typeof given !== 'object') return String(given);
    throw refusal(like.place, `LIKE needs text, but a row has ${describe(given)}`);
  };
  let last: { readonly source: Value; readonly compiled: LikePattern } | undefined;
  return () => {
    const text = value();
    const source = pattern();
    if (text === null || source === null) return null;
    if (last?.source !== source)
      last = { source, compiled: new LikePattern(textOf(source), like.escape, like.foldsAllLetters) };
    return last.compiled.matches(textOf(text), spend);
  };
}

function compileInSelect(select: Select, value: Evaluate, execution: Execution): Truth {
  const { place } = select.outputs[0]!.expression;
  const values = remembered(select, execution, (results) => {
    const set = new ValueSet();
    for (const [item] of results) if (set.add(item!)) execution.budget.hold(1, place);
    execution.budget.hold(-set.size, place);
    return set;
  });
  return () => values().has(value());
}

function hasAny(results: Iterable<unknown>): boolean {
  for (const _ of results) return true;
  return false;
}

/** Runs a subquery once for the same values of the enclosing queries, and so only once if it reads none of them. */
function remembered<A extends boolean | ValueSet>(
  select: Select,
  execution: Execution,
  summarize: (results: Iterable<readonly Value[]>) => A,
): () => A {
  const results = execution.compileSubquery(select, execution);
  const outer = select.outerColumns.map((column) => compile(column, execution));
  const { place } = select.outputs[0]!.expression;
  const answers = new Map<unknown, A>();
  let held = 0;
  return () => {
    const key = outer.length === 0 ? null : keyOf(outer.map((evaluate) => evaluate()));
    let answer = answers.get(key);
    if (answer !== undefined) return answer;
    if (held > REMEMBERED_MAX) answers.clear();
    if (answers.size === 0) held = 0;
    execution.budget.spend(SUBQUERY_STEPS, place);
    answers.set(key, (answer = summarize(results())));
    held += 1 + (answer instanceof ValueSet ? answer.size : 0);
    return answer;
  };
}
