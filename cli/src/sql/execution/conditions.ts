import type { Condition } from 'memoir/internal';

import type { Row } from '../../data/schema.js';
import type { Column, ComparisonOperator, Expression, Source, Value } from '../statement.js';
import { compileTest } from './evaluate.js';
import type { Execution } from './execution.js';
import { compare, isNumeric } from './values.js';

type Stored = string | number | bigint | boolean | Date;

const RANGES = { '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' } as const;
const MIRRORED = { '<': '>', '<=': '>=', '>': '<', '>=': '<=', '=': '=', '<>': '<>', is: 'is' } as const;

/** A comparison, with the side that is of interest first. */
export interface Sides {
  readonly own: Expression;
  readonly operator: ComparisonOperator;
  readonly other: Expression;
}

/** A comparison as it was written, and mirrored. Empty for other expressions. */
export function sidesOf(expression: Expression): readonly Sides[] {
  if (expression.kind !== 'comparison') return [];
  const { operator, operands } = expression;
  const [left, right] = operands as [Expression, Expression];
  return [
    { own: left, operator, other: right },
    { own: right, operator: MIRRORED[operator], other: left },
  ];
}

/**
 * Translates a condition on one table into one of `memoir/query`, which holds where SQL's is true. What the planner can
 * use becomes data, and the rest a custom test.
 */
export function conditionOf(expression: Expression, source: Source, execution: Execution): Condition {
  if (expression.kind === 'and' || expression.kind === 'or')
    return { kind: expression.kind, of: expression.operands.map((one) => conditionOf(one, source, execution)) };
  const translated = asData(expression);
  if (translated !== undefined) return translated;
  const holds = compileTest([expression], execution);
  const test = (row: unknown): boolean => {
    execution.rows[source.slot] = row as Row;
    return holds();
  };
  return { kind: 'custom', test };
}

function asData(expression: Expression): Condition | undefined {
  if (isKeyColumn(expression) && expression.type === 'boolean')
    return { kind: 'in', path: expression.path, values: [true] };
  const [column, ...items] = expression.operands;
  if (expression.kind === 'in' && isKeyColumn(column!) && items.every((item) => item.kind === 'constant'))
    return { kind: 'in', path: column.path, values: items.flatMap(({ value }) => storedAs(column, value) ?? []) };
  for (const { own, operator, other } of sidesOf(expression))
    if (isKeyColumn(own) && other.kind === 'constant') return comparisonOf(own, operator, other.value);
  return undefined;
}

/** Undefined if `memoir/query` has no such comparison. */
export function comparisonOf(column: Column, operator: ComparisonOperator, given: Value): Condition | undefined {
  const { path, type } = column;
  if (operator === 'is' && given === null)
    return { kind: 'in', path, values: type === 'number' ? [null, undefined, NaN] : [null, undefined] };
  if (given === null) return { kind: 'or', of: [] };
  const value = storedAs(column, given);
  if (value === undefined || operator === '<>') return undefined;
  if (operator === '=' || operator === 'is') return { kind: 'in', path, values: [value] };
  return { kind: RANGES[operator], path, value };
}

/** True for a column whose values are all of one type that an index can hold. */
export function isKeyColumn(expression: Expression): expression is Column {
  return expression.kind === 'column' && !['any', 'bytes', 'null'].includes(expression.type);
}

/** The value as the column would hold it. Undefined if no value of its type is equal to it. */
export function storedAs({ type }: Column, value: Value): Stored | undefined {
  if (type === 'text') return typeof value === 'string' && value.isWellFormed() ? value : undefined;
  if (type === 'date') return value instanceof Date ? value : undefined;
  if (!isNumeric(value)) return undefined;
  const number = Number(value);
  if (type === 'bigint') return typeof value === 'bigint' || Number.isInteger(number) ? BigInt(value) : undefined;
  const stored = type === 'boolean' ? number === 1 : number;
  return compare(stored, value) === 0 ? stored : undefined;
}
