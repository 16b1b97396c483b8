import avsc from 'avsc';

import { branchSelector } from '../shapes/union-branch.js';
import { namedShapes, type NamedShapes } from '../shapes/named-shapes.js';
import type { Shape } from '../shapes/shape.js';
import { enumType, ListType, optionalType, StringMapType, unionType } from './collection-types.js';
import { recordType, someType, tupleType } from './record-types.js';
import { BigintType, BinaryType, IntType, NumberType, PlainType, TextType, TimeType } from './scalar-types.js';
import { AvroSchemaBuilder, type Origin, type AvroSchema } from './avro-schema.js';
import type { TapType, TypeOptions } from './avsc-internals.js';

/** The avsc type that encodes the values of a shape, and its schema. */
export interface AvscType {
  readonly type: avsc.Type;
  readonly schema: AvroSchema;
}

/** Compiles the avsc type of a shape. */
export function avscTypeOf(shape: Shape, namespace: string): AvscType {
  const schemas = new AvroSchemaBuilder(namespace);
  const schema = schemas.of(shape);
  const names = namedShapes(shape);
  const scalars = new Map<unknown, TapType>();
  const typeHook = (part: unknown, options: TypeOptions): TapType | undefined => {
    const origin = schemas.origins.get(part);
    if (origin !== undefined) return typeOfOrigin(origin, names, part, options);
    const cached = scalars.get(part);
    if (cached !== undefined) return cached;
    const custom = scalarType(part, options);
    if (custom !== undefined) scalars.set(part, custom);
    return custom;
  };
  // avsc's type declarations lack some of the options that it accepts.
  const options = { typeHook, wrapUnions: 'always', omitRecordMethods: true } as unknown as { wrapUnions: 'always' };
  return { type: avsc.Type.forSchema(schema as avsc.Schema, options), schema };
}

/** The customised type of a scalar; undefined if avsc's own type works. */
function scalarType(part: unknown, options: TypeOptions): TapType | undefined {
  const { type, memoir, logicalType } = (typeof part === 'string' ? { type: part } : part) as {
    readonly type: string;
    readonly memoir?: string;
    readonly logicalType?: string;
  };
  switch (type) {
    case 'string':
      return memoir === undefined ? new TextType(part, options) : new PlainType(part, options);
    case 'long':
      if (logicalType !== undefined) return new TimeType(part, options);
      return memoir === undefined ? new IntType(part, options) : new BigintType(part, options);
    case 'double':
      return new NumberType(part, options);
    case 'bytes':
      return new BinaryType(part, options);
    default:
      return undefined;
  }
}

function typeOfOrigin(origin: Origin, names: NamedShapes, part: unknown, options: TypeOptions): TapType | undefined {
  switch (origin.kind) {
    case 'enum':
      return enumType(origin, part, options);
    case 'list':
      return new ListType(part, options);
    case 'map':
      return new StringMapType(part, options);
    case 'record':
      return recordType(origin.fields, withoutDefaults(part), options);
    case 'tuple':
      return tupleType(part, options);
    case 'some':
      return someType(part, options);
    case 'union':
      return unionType(branchSelector(origin, names), part, options);
    case 'optional': {
      const { shape } = origin;
      const isChoice = shape.kind === 'union' && (part as readonly unknown[]).length > 2;
      const choose = isChoice ? branchSelector(shape, names) : undefined;
      return optionalType(choose, part, options);
    }
    default:
      return undefined;
  }
}

/** Removes the defaults of optional fields, which are undefined in rows and not null. */
function withoutDefaults(part: unknown): unknown {
  const { fields, ...schema } = part as {
    readonly fields: readonly { readonly name: string; readonly type: unknown }[];
  };
  return { ...schema, fields: fields.map(({ name, type }) => ({ name, type })) };
}
