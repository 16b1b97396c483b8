// The types of columns and of results, and the checks of operands. `null` and `any` pass every check: null is a value
// of every type, and the values of an `any` are checked when a row is read.
import { namedShapes } from 'memoir/internal';

import type { Shape, TableSchema } from '../../data/schema.js';
import { timeOf } from '../../options/time.js';
import { refusal } from '../refusal.js';
import type { Expression, Type, ValueType } from '../statement.js';
import { constant, numberConstant } from './nodes.js';

const DESCRIPTIONS: Readonly<Record<Type | ValueType, string>> = {
  null: 'null',
  boolean: 'a boolean',
  integer: 'a number',
  bigint: 'a number',
  number: 'a number',
  text: 'text',
  date: 'a time',
  bytes: 'bytes',
  object: 'a list or an object',
  any: 'a value',
};

/** From narrow to wide. */
const NUMBERS: readonly Type[] = ['integer', 'bigint', 'number'];
/** The types that arithmetic accepts. A boolean counts as 0 or 1. */
export const NUMERIC: readonly Type[] = ['boolean', ...NUMBERS];

const DECIMAL_NUMBER = /^\s*[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?\s*$/i;

/** Replaces a reference to a named shape by that shape. */
export function resolveShape(shape: Shape, table: TableSchema): Shape {
  return shape.kind === 'ref' ? namedShapes(table.row).get(shape.name)! : shape;
}

export function typeOfShape(given: Shape, table: TableSchema): Type {
  const shape = resolveShape(given, table);
  switch (shape.kind) {
    case 'null':
    case 'boolean':
    case 'bigint':
    case 'number':
    case 'date':
    case 'bytes':
      return shape.kind;
    case 'int':
      return 'integer';
    case 'string':
      return 'text';
    case 'enum':
      return typeOfUnion(shape.values.map(typeOfEnumValue));
    case 'union':
      return typeOfUnion(shape.branches.map((branch) => typeOfShape(branch, table)));
    default:
      return 'any';
  }
}

export function valueTypesOfShape(given: Shape, table: TableSchema): readonly ValueType[] {
  const shape = resolveShape(given, table);
  if (shape.kind === 'union') return shape.branches.flatMap((branch) => valueTypesOfShape(branch, table));
  if (shape.kind === 'enum') return shape.values.map(typeOfEnumValue);
  const type = typeOfShape(shape, table);
  if (type === 'null') return [];
  return [type === 'any' ? 'object' : type];
}

/** The type of a column whose values have these types. */
export function typeOfValues([type, ...others]: readonly ValueType[]): Type {
  return type === undefined || type === 'object' || others.length > 0 ? 'any' : type;
}

function typeOfEnumValue(value: string | number | boolean | object): Type & ValueType {
  if (typeof value === 'string') return 'text';
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number';
  // A shape is JSON, so it has a bigint as an object.
  return 'bigint';
}

/** Indexes keep bigints apart from numbers, so a column with both is not of one type. */
function typeOfUnion(types: readonly Type[]): Type {
  const isMixed = types.includes('bigint') && types.some((type) => type !== 'bigint' && type !== 'null');
  return isMixed ? 'any' : commonType(types);
}

/** The narrowest type that has the values of all. */
export function commonType(types: readonly Type[]): Type {
  const distinct: readonly Type[] = [...new Set(types)].filter((type) => type !== 'null');
  if (distinct.length <= 1) return distinct[0] ?? 'null';
  return distinct.every((type) => NUMBERS.includes(type)) ? widestNumber(distinct) : 'any';
}

/** The result type of an arithmetic operator or of a sum. @throws `Failure` if an operand is not a number */
export function numericType(operands: readonly Expression[], operator: string): Type {
  for (const operand of operands) checkType(operand, NUMERIC, `${operator} needs a number`);
  const types = operands.map(({ type }) => type);
  return types.includes('any') ? 'number' : widestNumber(types);
}

/** Booleans and nulls count as integers. */
function widestNumber(types: readonly Type[]): Type {
  return NUMBERS.findLast((type) => types.includes(type)) ?? 'integer';
}

/** @throws `Failure` unless the expression can be true or false. A number is true unless it is 0. */
export function asCondition(operand: Expression): Expression {
  checkType(operand, NUMERIC, 'expected a condition');
  return operand;
}

export function checkType({ type, place }: Expression, allowed: readonly Type[], expectation: string): void {
  if (passesEveryCheck(type) || allowed.includes(type)) return;
  throw refusal(place, `${expectation}, got ${DESCRIPTIONS[type]}`);
}

export function checkComparable(left: Expression, right: Expression): void {
  checkNoAmbiguousTime(left, right);
  checkNoAmbiguousTime(right, left);
  const lefts = valueTypesOf(left);
  const rights = valueTypesOf(right);
  if (lefts.length === 0 || rights.length === 0) return;
  if (lefts.some((a) => rights.some((b) => a === b || (isNumber(a) && isNumber(b))))) return;
  throw refusal(right.place, `cannot compare ${describeTypes(lefts)} with ${describeTypes(rights)}`);
}

/** Empty if the expression can be compared with anything. */
function valueTypesOf(operand: Expression): readonly ValueType[] {
  if (operand.type === 'null') return [];
  if (operand.type !== 'any') return [operand.type];
  return operand.kind === 'column' ? operand.valueTypes : [];
}

function isNumber(type: ValueType): boolean {
  return type !== 'object' && NUMERIC.includes(type);
}

function describeTypes(types: readonly ValueType[]): string {
  return [...new Set(types.map((type) => DESCRIPTIONS[type]))].join(' or ');
}

/** A literal is text for a column of several types, so it would miss the times in that column. */
function checkNoAmbiguousTime(column: Expression, literal: Expression): void {
  const value = literal.kind === 'constant' ? literal.value : undefined;
  if (typeof value !== 'string' || !valueTypesOf(column).includes('date') || Number.isNaN(timeOf(value))) return;
  throw refusal(
    column.place,
    'the column has times and values of another type: compare its date(), or cast it to text',
  );
}

function passesEveryCheck(type: Type): boolean {
  return type === 'null' || type === 'any';
}

/**
 * Converts a constant to the type of the expression that it meets, as in `id = '5'` and `zip = 10115`. It returns the
 * operand unchanged if that is not a constant, if both are, or if there is no such conversion.
 *
 * @throws `Failure` for text that meets a time, but is not one
 */
export function coerce(operand: Expression, other: Expression): Expression {
  if (operand.kind !== 'constant' || other.kind === 'constant') return operand;
  const { value, type, place } = operand;
  if (other.type === 'text' && (type === 'integer' || type === 'bigint'))
    return constant((value as number | bigint).toString(), 'text', place);
  if (typeof value !== 'string') return operand;
  if (other.type === 'date') {
    const time = timeOf(value);
    if (Number.isNaN(time)) throw refusal(place, "expected a time, such as '2026-03-01' or '2026-03-01 10:30'");
    return constant(new Date(time), 'date', place);
  }
  if (other.type === 'boolean' && value.toLowerCase() === 'true') return constant(true, 'boolean', place);
  if (other.type === 'boolean' && value.toLowerCase() === 'false') return constant(false, 'boolean', place);
  if (NUMERIC.includes(other.type) && DECIMAL_NUMBER.test(value)) return numberConstant(value, place);
  return operand;
}
