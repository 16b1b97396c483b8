// Translates the conditions on one table into a condition of `memoir/query`, so that its planner can choose an index.
//
// The conditions of `memoir/query` are true or false. A translation holds for exactly the rows where SQL's condition is
// true, and so is false where that is unknown. This carries through `and` and `or`, but not through `not`, which would
// turn unknown into true. A `not`, and everything else that no index can serve, becomes a custom test that runs SQL's.
import type { Condition } from 'memoir/internal';

import type { Row } from '../../data/schema.js';
import type { Column, ComparisonOperator, Expression, Source, Type, Value } from '../statement.js';
import { compileFilter } from './evaluate.js';
import type { Execution } from './execution.js';
import { compare, isNumeric, type Numeric } from './values.js';

type Stored = string | number | bigint | boolean | Date;

const INDEXABLE_TYPES: readonly Type[] = ['boolean', 'integer', 'bigint', 'number', 'text', 'date'];
const RANGES = { '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' } as const;
/** For each operator, the one that means the same when the operands are swapped. */
const COMMUTATORS = { '<': '>', '<=': '>=', '>': '<', '>=': '<=', '=': '=', '<>': '<>', is: 'is' } as const;
/** An `or` without operands. */
const NEVER: Condition = { kind: 'or', of: [] };

export interface Comparison {
  readonly left: Expression;
  readonly operator: ComparisonOperator;
  readonly right: Expression;
}

/** A comparison as it is written, and with its operands swapped. Empty for other expressions. */
export function bothDirections(expression: Expression): readonly Comparison[] {
  if (expression.kind !== 'comparison') return [];
  const { operator, operands } = expression;
  const [left, right] = operands as [Expression, Expression];
  return [
    { left, operator, right },
    { left: right, operator: COMMUTATORS[operator], right: left },
  ];
}

/** @param expression must read no other source. Its custom tests overwrite the current row of this one. */
export function translateCondition(expression: Expression, source: Source, execution: Execution): Condition {
  if (expression.kind === 'and' || expression.kind === 'or') {
    const operands = expression.operands.map((operand) => translateCondition(operand, source, execution));
    return { kind: expression.kind, of: operands };
  }
  return indexCondition(expression) ?? customTest(expression, source, execution);
}

/** A condition that an index can serve: a column with constants. Undefined for other expressions. */
function indexCondition(expression: Expression): Condition | undefined {
  if (isIndexable(expression) && expression.type === 'boolean')
    return { kind: 'in', path: expression.path, values: [true] };
  if (expression.kind === 'in') return translateIn(expression.operands);
  for (const { left, operator, right } of bothDirections(expression))
    if (isIndexable(left) && right.kind === 'constant') return translateComparison(left, operator, right.value);
  return undefined;
}

function customTest(expression: Expression, { slot }: Source, execution: Execution): Condition {
  const passes = compileFilter([expression], execution);
  const test = (row: unknown): boolean => {
    execution.currentRows[slot] = row as Row;
    return passes();
  };
  return { kind: 'custom', test };
}

function translateIn([column, ...items]: readonly Expression[]): Condition | undefined {
  if (!isIndexable(column!) || !items.every((item) => item.kind === 'constant')) return undefined;
  const values = items.map(({ value }) => toStored(column, value)).filter((value) => value !== undefined);
  return { kind: 'in', path: column.path, values };
}

/** Undefined if `memoir/query` has no such comparison. */
export function translateComparison(column: Column, operator: ComparisonOperator, given: Value): Condition | undefined {
  const { path } = column;
  if (given === null) return operator === 'is' ? { kind: 'in', path, values: storedNulls(column) } : NEVER;
  const value = toStored(column, given);
  if (value === undefined || operator === '<>') return undefined;
  if (operator === '=' || operator === 'is') return { kind: 'in', path, values: [value] };
  return { kind: RANGES[operator], path, value };
}

/** The stored values that SQL reads as null. */
function storedNulls({ type }: Column): readonly (number | null | undefined)[] {
  return type === 'number' ? [null, undefined, NaN] : [null, undefined];
}

/** True for a column whose values are all of one type that an index can hold. */
export function isIndexable(expression: Expression): expression is Column {
  return expression.kind === 'column' && INDEXABLE_TYPES.includes(expression.type);
}

/**
 * The value as an indexable column would hold it: SQL takes true, 1 and 1n as equal, but an index does not. Undefined
 * for null, and if the column can hold no value that is equal to it.
 */
export function toStored({ type }: Column, value: Value): Stored | undefined {
  if (type === 'text') return typeof value === 'string' && value.isWellFormed() ? value : undefined;
  if (type === 'date') return value instanceof Date ? value : undefined;
  if (!isNumeric(value)) return undefined;
  if (type === 'boolean') return exactBoolean(value);
  if (type === 'bigint') return exactBigint(value);
  return exactNumber(value);
}

function exactBoolean(value: Numeric | boolean): boolean | undefined {
  if (Number(value) === 1) return true;
  if (Number(value) === 0) return false;
  return undefined;
}

function exactBigint(value: Numeric | boolean): bigint | undefined {
  return typeof value === 'number' && !Number.isInteger(value) ? undefined : BigInt(value);
}

function exactNumber(value: Numeric | boolean): number | undefined {
  const number = Number(value);
  return compare(number, value) === 0 ? number : undefined;
}
