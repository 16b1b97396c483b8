import { dereference, show, type namedShapes } from 'memoir/internal';
import { AvroObject, isPlainObject, LogicalValue, matchesShape } from 'memoir/internal/avro';

import type { Row, Shape } from '../data/schema.js';
import { fieldMap, ValueProblem, type Reading } from '../output/json-values.js';
import { fromLogical, preferredKinds } from './logical-types.js';

type NamedShapes = ReturnType<typeof namedShapes>;

interface Context extends Reading {
  readonly names: NamedShapes;
  /** True where an integer must not become a string: it selects a branch, or has a unit. */
  readonly keepsIntegers?: boolean;
}

const PLAIN: Shape = { kind: 'plain' };

/**
 * Converts a value from `schemaReader` to plain data of a shape. A value of the wrong type is left for the table's
 * validation to refuse.
 *
 * @throws `ValueProblem` if the conversion would not be exact
 */
export function toShape(given: Shape, value: unknown, context: Context): unknown {
  if (value === null) return null;
  const shape = dereference(given, context.names);
  if (shape.kind === 'union') return toUnion(shape.branches, value, context);
  if (value instanceof LogicalValue)
    return toShape(shape, fromLogical(value, shape.kind, context), { ...context, keepsIntegers: true });
  if (Array.isArray(value)) return value.map((item, i) => toPart(shape, String(i), item, context));
  if (value instanceof AvroObject) return toObject(shape, value.fields, context);
  if (isPlainObject(value)) return toObject(shape, value, context);
  return toScalar(shape, value, context);
}

function toScalar(shape: Shape, value: unknown, context: Context): unknown {
  if (typeof value === 'string' && shape.kind === 'date') return context.readDate(value);
  // A schema that coerces would take any number for milliseconds.
  if (shape.kind === 'date' && !(value instanceof Date))
    throw new ValueProblem(`is ${show(value)}, which the file does not declare as a date or timestamp`);
  const isInteger = typeof value === 'bigint' || Number.isSafeInteger(value);
  if (isInteger && shape.kind === 'string' && context.keepsIntegers !== true) return String(value);
  if (Number.isSafeInteger(value) && shape.kind === 'bigint') return BigInt(value as number);
  if (typeof value === 'bigint' && (shape.kind === 'int' || shape.kind === 'number')) return toNumber(value, context);
  return value;
}

/** The shape of a field or item; plain data if the shape has no such part. */
function shapeAt(shape: Shape, step: string): Shape {
  if (shape.kind === 'list' || shape.kind === 'map') return shape.item;
  if (shape.kind === 'tuple') return shape.items[Number(step)] ?? PLAIN;
  if (shape.kind === 'record') return fieldMap(shape.fields).get(step)?.shape ?? PLAIN;
  return PLAIN;
}

function toPart(shape: Shape, step: string, value: unknown, context: Context): unknown {
  try {
    return toShape(shapeAt(shape, step), value, context);
  } catch (error) {
    throw error instanceof ValueProblem ? error.within(step) : error;
  }
}

function toObject(shape: Shape, fields: Row, context: Context): unknown {
  const entries = Object.entries(fields)
    .filter(([name, value]) => value !== null || !isNullAbsent(shape, name, context))
    .map(([name, value]) => [name, toPart(shape, name, value, context)] as const);
  // memoir writes a tuple as a record whose fields are its indexes.
  const isTuple = shape.kind === 'tuple' && entries.every(([name], i) => name === String(i));
  return isTuple ? entries.map(([, value]) => value) : Object.fromEntries(entries);
}

/** Avro has no absent fields, so null means absent in a field that cannot be null. It may have a default. */
function isNullAbsent(shape: Shape, name: string, { names }: Context): boolean {
  const field = shape.kind === 'record' ? fieldMap(shape.fields).get(name) : undefined;
  return field !== undefined && !matchesShape(field.shape, null, names);
}

function toNumber(integer: bigint, { round }: Reading): number {
  const number = Number(integer);
  if (Number.isFinite(number) && (round || BigInt(number) === integer)) return number;
  throw new ValueProblem(`is ${integer}, which a number cannot hold exactly: store it as a bigint, or pass --round`, [
    '--round',
  ]);
}

/** Converts a value to the most similar branch that can hold it. */
function toUnion(branches: readonly Shape[], value: unknown, context: Context): unknown {
  const { names } = context;
  const candidates = branches
    .map((branch) => dereference(branch, names))
    .filter((branch) => branch.kind !== 'null' && !hasOtherTag(branch, value, names))
    .toSorted((a, b) => similarity(b, value, names) - similarity(a, value, names));
  if (candidates.length < 2) return toShape(candidates[0] ?? PLAIN, value, context);
  let problem: ValueProblem | undefined;
  let closest: unknown;
  for (const branch of candidates) {
    // A timestamp that is too precise for a Date must not silently become a count.
    if (problem !== undefined && value instanceof LogicalValue && similarity(branch, value, names) === 0) break;
    try {
      const converted = toShape(branch, value, { ...context, keepsIntegers: true });
      if (matchesShape(branch, converted, names)) return converted;
      closest ??= converted;
    } catch (error) {
      if (!(error instanceof ValueProblem)) throw error;
      problem ??= error;
    }
  }
  const tagged = value instanceof AvroObject ? toTaggedBranch(candidates, value, context) : undefined;
  if (tagged === undefined && problem !== undefined) throw problem;
  return tagged ?? closest;
}

/** Takes a missing tag from the record's name, because a default would put all records in the same branch. */
function toTaggedBranch(branches: readonly Shape[], record: AvroObject, context: Context): unknown {
  const records = branches.filter((branch) => branch.kind === 'record');
  const missing = records.flatMap((branch) =>
    branch.fields
      .filter(({ name, optional }) => !optional && !Object.hasOwn(record.fields, name))
      .filter(({ shape }) => dereference(shape, context.names).kind === 'enum')
      .map(({ name, shape }) => ({ branch, name, shape })),
  );
  if (records.length < 2 || missing.length === 0) return undefined;
  const tag = record.name.split('.').at(-1);
  const [match, other] = missing.filter(({ shape }) => matchesShape(shape, tag, context.names));
  if (match === undefined || other !== undefined)
    throw new ValueProblem(`has no field ${missing[0]!.name}, and its name ${record.name} does not select one branch`);
  return toObject(match.branch, { ...record.fields, [match.name]: tag }, context);
}

/** True if a literal field rules the branch out. Without this test, recursive unions would take exponential time. */
function hasOtherTag(branch: Shape, value: unknown, names: NamedShapes): boolean {
  if (branch.kind !== 'record' || !(value instanceof AvroObject)) return false;
  return branch.fields.some(
    ({ name, shape, optional }) =>
      !optional &&
      dereference(shape, names).kind === 'enum' &&
      Object.hasOwn(value.fields, name) &&
      !matchesShape(shape, value.fields[name], names),
  );
}

/** Ranks a branch by how close it is to the type that the writer used. 0 is the lowest rank. */
function similarity(branch: Shape, value: unknown, names: NamedShapes): number {
  if (value instanceof LogicalValue) return preferredKinds(value).toReversed().indexOf(branch.kind) + 1;
  if (value instanceof AvroObject) {
    const hasSameName = 'name' in branch && `.${value.name}`.endsWith(`.${branch.name}`);
    return hasSameName ? 2 : Number(branch.kind === 'record');
  }
  if (Array.isArray(value)) return Number(branch.kind === 'list');
  return Number(isPlainObject(value) ? branch.kind === 'map' : matchesShape(branch, value, names));
}
