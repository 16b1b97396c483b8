import { namedIn, type Shape, type TableSchema } from '../../data/schema.js';
import { timeOf } from '../../options/time.js';
import { formatCount, LIMITS } from '../limits.js';
import { refusal, type Place } from '../refusal.js';
import type { Expression, Operation, Type, Value } from '../statement.js';

const DESCRIPTIONS: Readonly<Record<Type, string>> = {
  null: 'null',
  boolean: 'a boolean',
  integer: 'a number',
  bigint: 'a number',
  number: 'a number',
  text: 'text',
  date: 'a time',
  bytes: 'bytes',
  any: 'a value',
};

/** From narrow to wide. A boolean counts as 0 or 1. */
const NUMERIC: readonly Type[] = ['boolean', 'integer', 'bigint', 'number'];

const NUMBER = /^\s*[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?\s*$/i;

export function expression(
  operation: Operation,
  type: Type,
  place: Place,
  operands: readonly Expression[] = [],
): Expression {
  const size = operands.reduce((sum, one) => sum + one.size, 'select' in operation ? operation.select.size + 1 : 1);
  if (size > LIMITS.parts) throw refusal(place, `the expression has more than ${formatCount(LIMITS.parts)} parts`);
  return { ...operation, type, place, operands, size };
}

export function constant(value: Value, type: Type, place: Place): Expression {
  return expression({ kind: 'constant', value }, type, place);
}

/** A number as SQL writes it. Without a point or an exponent it is an integer, and keeps all its digits. */
export function numberConstant(text: string, place: Place): Expression {
  const number = Number(text);
  if (Number.isNaN(number)) throw refusal(place, `${text} is not a decimal number`);
  if (!/^\s*[-+]?\d+\s*$/.test(text) || !Number.isFinite(number)) return constant(number + 0, 'number', place);
  return Number.isSafeInteger(number) ? constant(number, 'integer', place) : constant(BigInt(text), 'bigint', place);
}

export function resolveShape(shape: Shape, table: TableSchema): Shape {
  return shape.kind === 'ref' ? namedIn(table.row).get(shape.name)! : shape;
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
      return storedType(shape.values.map(typeOfLiteral));
    case 'union':
      return storedType(shape.branches.map((branch) => typeOfShape(branch, table)));
    default:
      return 'any';
  }
}

function typeOfLiteral(value: string | number | boolean | object): Type {
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number';
  return typeof value === 'string' ? 'text' : typeof value === 'boolean' ? 'boolean' : 'bigint';
}

/** Indexes keep bigints apart from numbers, so a column with both is not of one type. */
function storedType(types: readonly Type[]): Type {
  const isMixed = types.includes('bigint') && types.some((type) => type !== 'bigint' && type !== 'null');
  return isMixed ? 'any' : commonType(types);
}

/** The narrowest type that has the values of all. */
export function commonType(types: readonly Type[]): Type {
  const all: readonly Type[] = [...new Set(types)].filter((type) => type !== 'null');
  if (all.length <= 1) return all[0] ?? 'null';
  return all.every((type) => type !== 'boolean' && NUMERIC.includes(type)) ? widest(all) : 'any';
}

/** The type of a calculation. @throws `Failure` if an operand is not a number */
export function numericType(operands: readonly Expression[], what: string): Type {
  for (const operand of operands) checkType(operand, NUMERIC, `${what} needs a number`);
  return widest(['integer', ...operands.map(({ type }) => (type === 'any' ? 'number' : type))]);
}

function widest(types: readonly Type[]): Type {
  return NUMERIC.findLast((type) => types.includes(type))!;
}

/** @throws `Failure` unless the expression can be true or false. A number is true unless it is 0. */
export function asCondition(operand: Expression): Expression {
  checkType(operand, NUMERIC, 'expected a condition');
  return operand;
}

export function checkType({ type, place }: Expression, allowed: readonly Type[], expectation: string): void {
  if (type !== 'null' && type !== 'any' && !allowed.includes(type))
    throw refusal(place, `${expectation}, got ${DESCRIPTIONS[type]}`);
}

/** Prepares two expressions for a comparison: a literal is read as the type of the other. @throws `Failure` */
export function comparable(left: Expression, right: Expression): readonly [Expression, Expression] {
  const second = readAs(right, left);
  const first = readAs(left, second);
  checkComparable(first, second);
  return [first, second];
}

export function checkComparable(left: Expression, right: Expression): void {
  const types = [left.type, right.type];
  if (left.type === right.type || types.includes('null') || types.includes('any')) return;
  if (types.every((type) => NUMERIC.includes(type))) return;
  throw refusal(right.place, `cannot compare ${DESCRIPTIONS[left.type]} with ${DESCRIPTIONS[right.type]}`);
}

/** A literal as a value of the type of another expression, if it can be one. */
export function readAs(literal: Expression, other: Expression): Expression {
  if (literal.kind !== 'constant' || other.kind === 'constant') return literal;
  const { value, type, place } = literal;
  if (other.type === 'text' && (type === 'integer' || type === 'bigint'))
    return constant((value as number | bigint).toString(), 'text', place);
  if (typeof value !== 'string') return literal;
  if (other.type === 'date') {
    const time = timeOf(value);
    if (Number.isNaN(time)) throw refusal(place, "expected a time, such as '2026-03-01' or '2026-03-01 10:30'");
    return constant(new Date(time), 'date', place);
  }
  if (other.type === 'boolean' && /^(true|false)$/i.test(value)) return constant(/^t/i.test(value), 'boolean', place);
  return NUMERIC.includes(other.type) && NUMBER.test(value) ? numberConstant(value, place) : literal;
}
