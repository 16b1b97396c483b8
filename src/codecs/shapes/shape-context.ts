import { invalidDefinition as invalid } from '../../platform/errors.js';
import type { UnwrappedCodec } from './unwrap-codec.js';
import type { Codec } from '../values/codec.js';
import { sortedEnumValues } from './enum-value.js';
import { avroName, typeName } from './avro-names.js';
import { shapeToJson } from './shape-json.js';
import type { EnumValue, NamedShape, Shape } from './shape.js';

/** The location of a codec within the outermost one. */
export interface CodecLocation {
  /** The path for error messages, e.g. `codec.tags.item`. */
  readonly path: string;
  /** The name for a type whose codec has none. */
  readonly name: string;
  /** The enclosing codecs, up to the nearest named type. */
  readonly within: ReadonlySet<Codec>;
  readonly context: ShapeContext;
}

/** The state while the shape of the outermost codec is derived. */
export interface ShapeContext {
  /** The codec of each name. */
  readonly owners: Map<string, Codec>;
  /** The names of the codecs visited so far. */
  readonly names: Map<Codec, string>;
  /** The completed shapes, by name. */
  readonly done: Map<string, NamedShape>;
  readonly deriveNested: (codec: UnwrappedCodec, location: CodecLocation) => Shape;
  /** Derives the shape of a codec independently of its location; `path` is only for errors. */
  readonly deriveAlone: (codec: Codec, path: string) => Shape;
}

/** A codec and the name that it was given, if any. */
type NamedCodec = Pick<UnwrappedCodec, 'codec' | 'name'>;

export function enumShape(type: NamedCodec, values: readonly EnumValue[], location: CodecLocation): Shape {
  if (values.length === 0) throw invalid(location.path, `${type.codec.name} has no values: add one`);
  return namedShape(type, location, ({ name }) => ({ kind: 'enum', name, values: sortedEnumValues(values) }));
}

/** The location of a field or item within a named type. */
export function childLocation(parent: CodecLocation, step: string): CodecLocation {
  return { ...parent, path: `${parent.path}.${step}`, name: `${parent.name}.${avroName(step)}` };
}

/** Enters an unnamed type. It must not contain itself, because only named types can be recursive. */
export function enterUnnamed(codec: Codec, location: CodecLocation): CodecLocation {
  if (location.within.has(codec))
    throw invalid(location.path, `${codec.name} contains itself directly: put the inner one into a field of an object`);
  return { ...location, within: new Set([...location.within, codec]) };
}

/** Defines a named shape where it first occurs, and refers to it by name afterwards. */
export function namedShape(
  { codec, name: ownName }: NamedCodec,
  location: CodecLocation,
  build: (inner: CodecLocation) => NamedShape,
): Shape {
  const { path, context } = location;
  const known = context.names.get(codec);
  if (known !== undefined) return { kind: 'ref', name: known };
  const name = ownName === undefined || ownName === location.name ? location.name : typeName(ownName);
  const owner = context.owners.get(name);
  context.names.set(codec, name);
  if (owner !== undefined) {
    const textOf = (type: Codec): string => shapeToJson(context.deriveAlone(type, path));
    if (!context.done.has(name) || textOf(owner) !== textOf(codec))
      throw invalid(path, `two different types are called ${ownName ?? name}: give one of them another name`);
    return { kind: 'ref', name };
  }
  context.owners.set(name, codec);
  const shape = build({ ...location, name, within: new Set() });
  context.done.set(name, shape);
  return shape;
}
