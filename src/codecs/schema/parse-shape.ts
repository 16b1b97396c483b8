import { show } from '../../platform/errors.js';
import { sortedEnumValues } from '../shapes/enum-value.js';
import { ValueError, atPath } from '../bytes/value-error.js';
import { avroTypeName, namedShapes, dereference, isZeroSize, type NamedShapes } from '../shapes/named-shapes.js';
import { isPlainObject } from '../values/plain-data.js';
import { SCALARS, type EnumValue, type FieldShape, type Shape } from '../shapes/shape.js';
import { TraversalLimits } from '../values/traversal-limits.js';

/** Larger shapes are rejected as damaged. */
const NODES_MAX = 2 ** 16;

const NAME = /^[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/;

/**
 * Parses a shape from the header of a file.
 *
 * @throws `ValueError` `Damaged` for anything that is not the shape of a codec, or that could not be decoded safely
 */
export function readShape(stored: unknown): Shape {
  const shape = read(stored, { walk: new TraversalLimits('Damaged', 'Damaged', NODES_MAX), names: new Set() });
  check(shape, namedShapes(shape), 'shape');
  return shape;
}

interface ParseContext {
  readonly walk: TraversalLimits;
  /** The named types defined so far, to which references may point. */
  readonly names: Set<string>;
}

function read(stored: unknown, context: ParseContext): Shape {
  const data = objectOf(stored);
  context.walk.enter();
  const shape = readNode(data, context);
  context.walk.leave();
  return shape;
}

function readNode(data: Readonly<Record<string, unknown>>, context: ParseContext): Shape {
  const { kind } = data;
  switch (kind) {
    case 'enum':
      return { kind, name: readName(data, context), values: readValues(data['values']) };
    case 'list':
    case 'map':
      return { kind, item: at('item', () => read(data['item'], context)) };
    case 'record':
      return { kind, name: readName(data, context), fields: readFields(data['fields'], context) };
    case 'tuple':
      return { kind, name: readName(data, context), items: readAll('items', data, context) };
    case 'union':
      return { kind, branches: readAll('branches', data, context) };
    case 'ref': {
      const { name } = data;
      if (typeof name !== 'string' || !context.names.has(name))
        throw damaged(`refers to ${show(name)}, which is not defined`);
      return { kind, name };
    }
    default: {
      const scalar = SCALARS.find((one) => one === kind);
      if (scalar === undefined) throw damaged(`has the unknown kind ${show(kind)}`);
      return { kind: scalar };
    }
  }
}

function readAll(name: string, data: Readonly<Record<string, unknown>>, context: ParseContext): Shape[] {
  return each(name, data[name], (item) => read(item, context));
}

function readName({ name }: Readonly<Record<string, unknown>>, { names }: ParseContext): string {
  if (typeof name !== 'string' || !NAME.test(name)) throw damaged(`is called ${show(name)}, which is not a valid name`);
  if (names.has(name)) throw damaged(`has the name ${name} twice`);
  names.add(name);
  return name;
}

function readFields(stored: unknown, context: ParseContext): FieldShape[] {
  const fields = each('fields', stored, (field) => {
    const { name, shape, optional, isUnknown } = objectOf(field);
    if (typeof name !== 'string') throw damaged(`is called ${show(name)}, which is not a valid name`);
    if (typeof optional !== 'boolean') throw damaged('does not say whether it is optional');
    const known = { name, shape: at(name, () => read(shape, context)), optional };
    return isUnknown === true ? { ...known, isUnknown } : known;
  });
  if (new Set(fields.map(({ name }) => name)).size < fields.length) throw damaged('has a field twice');
  return fields;
}

function readValues(stored: unknown): EnumValue[] {
  const values = each('values', stored, (value): EnumValue => {
    if (typeof value === 'string' || typeof value === 'boolean') return value;
    if (typeof value === 'number' && Number.isFinite(value)) return value;
    const bigint = isPlainObject(value) ? value['bigint'] : undefined;
    if (typeof bigint !== 'string' || !/^(?:0|-?[1-9]\d*)$/.test(bigint)) throw damaged('is not a literal');
    return { bigint };
  });
  if (values.length === 0 || sortedEnumValues(values).length < values.length)
    throw damaged('has no values, or duplicates');
  return values;
}

/** Checks what requires all names: union branches that Avro cannot distinguish, and lists of zero-size items. */
function check(shape: Shape, names: NamedShapes, path: string): void {
  switch (shape.kind) {
    case 'list':
      if (isZeroSize(shape.item, names)) throw damaged(`has at ${path} a list of items without data`);
      return check(shape.item, names, `${path}.item`);
    case 'map':
      return check(shape.item, names, `${path}.item`);
    case 'record':
      for (const field of shape.fields) check(field.shape, names, `${path}.${field.name}`);
      return;
    case 'tuple':
      for (const item of shape.items) check(item, names, path);
      return;
    case 'union': {
      const kinds = shape.branches.map((branch) => dereference(branch, names).kind);
      if (kinds.length < 2 || kinds.includes('union') || kinds.includes('plain'))
        throw damaged(`has at ${path} an invalid union`);
      if (new Set(shape.branches.map(avroTypeName)).size < kinds.length)
        throw damaged(`has at ${path} two branches of the same type`);
      for (const branch of shape.branches) check(branch, names, path);
      return;
    }
    default:
  }
}

function each<A>(name: string, stored: unknown, item: (stored: unknown) => A): A[] {
  return at(name, () => {
    if (!Array.isArray(stored)) throw damaged('is not a list');
    return stored.map((one, i) => at(i, () => item(one)));
  });
}

function at<A>(segment: string | number, body: () => A): A {
  try {
    return body();
  } catch (error) {
    throw atPath(error, segment, 'Damaged');
  }
}

function objectOf(stored: unknown): Readonly<Record<string, unknown>> {
  if (!isPlainObject(stored)) throw damaged(`is ${show(stored)}, which is not a shape`);
  return stored;
}

function damaged(message: string): ValueError {
  return new ValueError('Damaged', message);
}
