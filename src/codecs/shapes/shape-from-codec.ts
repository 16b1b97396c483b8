import { invalidDefinition as invalid } from '../../platform/errors.js';
import { sharedWeakMap } from '../../platform/runtime/copies.js';
import { unwrapCodec, type UnwrappedCodec } from './unwrap-codec.js';
import type { Codec } from '../values/codec.js';
import { childLocation, enumShape, namedShape, enterUnnamed, type CodecLocation } from './shape-context.js';
import { isZeroSize } from './named-shapes.js';
import { allowsUndefined } from '../values/codec.js';
import { ROW } from './avro-names.js';
import { plainShape } from './plain-shapes.js';
import type { FieldShape, Shape } from './shape.js';
import type { Field } from '../values/object-fields.js';
import { decodedDefault } from '../evolution/decoded-default.js';
import { containsItself, unionShape } from './union-shape.js';

/** The shapes of codecs that were created from a shape. */
const givenShapes = sharedWeakMap<Codec, Shape>('givenShapes');

export function setShape(codec: Codec, shape: Shape): void {
  givenShapes.set(codec, shape);
}

/**
 * Derives the shape of a codec's values.
 *
 * @throws `DefinitionInvalid` with the path in the codec that cannot be encoded, and what to do about it
 */
export function shapeOf(codec: Codec): Shape {
  return givenShapes.get(codec) ?? derive(codec, 'codec');
}

function derive(codec: Codec, path: string): Shape {
  const maps = { owners: new Map(), names: new Map(), done: new Map() };
  const context = { ...maps, deriveNested: shapeOfUnwrapped, deriveAlone: derive };
  return shapeAt(codec, { path, name: ROW, within: new Set(), context });
}

function shapeAt(codec: Codec, location: CodecLocation): Shape {
  return shapeOfUnwrapped(unwrapCodec(codec, location.path), location);
}

function shapeOfUnwrapped(unwrapped: UnwrappedCodec, location: CodecLocation): Shape {
  const { codec, type } = unwrapped;
  switch (type.kind) {
    case 'undefined':
      return { kind: 'null' };
    case 'enum':
      return enumShape(unwrapped, type.values, location);
    case 'list':
    case 'map':
      if (containsItself(unwrapped, location.path)) return plainShape((value) => codec.is(value), codec.name);
      return manyShape(codec, type.kind, type.item, location);
    case 'record':
      return namedShape(unwrapped, location, (inner) => ({
        kind: 'record',
        name: inner.name,
        fields: [...type.fields].map(([name, field]) => fieldShape(name, field, inner)),
      }));
    case 'tuple':
      return namedShape(unwrapped, location, (inner) => ({
        kind: 'tuple',
        name: inner.name,
        items: type.members.map((member, i) => shapeAt(member, childLocation(inner, String(i)))),
      }));
    case 'union':
      return unionShape(unwrapped, enterUnnamed(codec, location));
    case 'plain':
      return plainShape((value) => codec.is(value), codec.name);
    default:
      return { kind: type.kind };
  }
}

function fieldShape(name: string, field: Field, owner: CodecLocation): FieldShape {
  const shape = shapeAt(field.codec, childLocation(owner, name));
  const optional = field.optional || allowsUndefined(field.codec);
  const decoded = optional ? undefined : decodedDefault(field.codec);
  return { name, shape, optional, ...(decoded !== undefined && { decodedDefault: decoded }) };
}

function manyShape(codec: Codec, kind: 'list' | 'map', item: Codec, location: CodecLocation): Shape {
  // Lists and maps use different path segments, because one union may contain both.
  const step = kind === 'list' ? 'item' : 'value';
  const shape = shapeAt(item, childLocation(enterUnnamed(codec, location), step));
  if (kind === 'list' && isZeroSize(shape, location.context.done))
    throw invalid(
      location.path,
      `${codec.name} has elements without data: give them a field, or store the length as a t.Int`,
    );
  return { kind, item: shape };
}
