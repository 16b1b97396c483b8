import { invalidDefinition as invalid } from '../../platform/errors.js';
import { tagged, type Codec } from '../values/codec.js';
import { toEnumValue } from './enum-value.js';
import { fieldsOf, type Fields } from '../values/object-fields.js';
import { explicitName } from './avro-names.js';
import type { EnumValue, ScalarShape } from './shape.js';

/** A codec without wrappers that do not affect the encoding: exact, readonly, refinement, recursive. */
export interface UnwrappedCodec {
  /** The innermost codec. */
  readonly codec: Codec;
  /** The name of the outermost codec that was given one. */
  readonly name: string | undefined;
  /** The refinements that were removed. */
  readonly refinements: readonly Codec[];
  readonly type: CodecType;
}

/** The type of a codec's values, with the codecs of its parts. */
export type CodecType =
  | ScalarShape
  | { readonly kind: 'undefined' }
  | { readonly kind: 'enum'; readonly values: readonly EnumValue[] }
  | { readonly kind: 'list' | 'map'; readonly item: Codec }
  | { readonly kind: 'record'; readonly fields: Fields['known'] }
  | { readonly kind: 'tuple' | 'union'; readonly members: readonly Codec[] };

/** Removes the wrappers of a codec; `path` is for errors. @throws `DefinitionInvalid` */
export function unwrapCodec(outer: Codec, path: string): UnwrappedCodec {
  const refinements: Codec[] = [];
  const visited = new Set<Codec>();
  let name: string | undefined;
  for (let codec = outer; ;) {
    name ??= explicitName(codec);
    const tag = tagged(codec);
    switch (tag?._tag) {
      case 'RefinementType':
        if (isInteger(codec, tag.type)) return { codec, name, refinements, type: { kind: 'int' } };
        refinements.push(codec);
        codec = tag.type;
        break;
      case 'ExactType':
      case 'ReadonlyType':
      case 'RecursiveType':
        if (visited.has(codec)) throw invalid(path, `${codec.name} refers only to itself: define it as an object`);
        visited.add(codec);
        codec = tag.type;
        break;
      default:
        return { codec, name, refinements, type: whatOf(codec, path) };
    }
  }
}

/** True for `t.Int`, also of another copy of io-ts. Other refinements may be named `Int`, so `is` is tried too. */
function isInteger(codec: Codec, base: Codec): boolean {
  return codec.name === 'Int' && tagged(base)?._tag === 'NumberType' && !NOT_INTEGERS.some((value) => codec.is(value));
}

/** Non-integers for probing a refinement. A sloppy check such as `n => !(n % 1)` accepts the last two. */
const NOT_INTEGERS = [0.5, Infinity, NaN];

function whatOf(codec: Codec, path: string): CodecType {
  const fields = fieldsOf(codec);
  if (fields !== undefined) {
    if (fields.rest === undefined) return { kind: 'record', fields: fields.known };
    return fields.known.size === 0 ? { kind: 'map', item: fields.rest } : { kind: 'plain' };
  }
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'StringType':
    case 'NumberType':
    case 'BooleanType':
    case 'BigIntType':
    case 'NullType':
    case 'DateType':
    case 'BytesType':
      return { kind: KINDS[tag._tag] };
    case 'UndefinedType':
    case 'VoidType':
      return { kind: 'undefined' };
    case 'LiteralType':
      return { kind: 'enum', values: [literal(tag.value, path)] };
    case 'KeyofType':
      return { kind: 'enum', values: Object.keys(tag.keys) };
    case 'ArrayType':
    case 'ReadonlyArrayType':
      return { kind: 'list', item: tag.type };
    case 'TupleType':
      return { kind: 'tuple', members: tag.types };
    case 'UnionType':
      return { kind: 'union', members: tag.types };
    default:
      return { kind: 'plain' };
  }
}

const KINDS = {
  StringType: 'string',
  NumberType: 'number',
  BooleanType: 'boolean',
  BigIntType: 'bigint',
  NullType: 'null',
  DateType: 'date',
  BytesType: 'bytes',
} as const;

function literal(value: unknown, path: string): EnumValue {
  const stored = toEnumValue(value);
  if (stored === undefined) throw invalid(path, `${String(value)} is not a literal that can be stored: use t.number`);
  return stored;
}
