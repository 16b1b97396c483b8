import { allowsUndefined, tagged, type Codec } from './codec.js';
import { fieldsOf, type Fields } from './object-fields.js';
import { isPlainObject } from './plain-data.js';

/** Copies a value, with `undefined` in the absent fields that allow it. */
type Fill = (value: unknown) => unknown;

/** The codec's `is`, except that fields that may be undefined may also be absent, as they are in normal form. */
export function acceptsNormalized(codec: Codec): (value: unknown) => boolean {
  const omissible = [...(fieldsOf(codec)?.known ?? [])].filter(([, field]) => allowsUndefined(field.codec));
  const absent: Record<string, undefined> = Object.fromEntries(omissible.map(([name]) => [name, undefined]));
  let nested: { readonly fill: Fill | undefined } | undefined;
  return (value) => {
    if (codec.is(omissible.length > 0 && isPlainObject(value) ? { ...absent, ...value } : value)) return true;
    if (typeof value !== 'object' || value === null) return false;
    // Not before the first value: a look into a recursive codec that is being defined would change its shape.
    nested ??= { fill: hasNestedFiller(codec) ? fillerOf(codec) : undefined };
    return nested.fill !== undefined && codec.is(nested.fill(value));
  };
}

function hasNestedFiller(codec: Codec): boolean {
  const fields = fieldsOf(codec);
  return fields === undefined || [...fields.known.values()].some((field) => fillerOf(field.codec, true) !== undefined);
}

/** Undefined if the codec has no such field. Recursive codecs are not entered. */
function fillerOf(codec: Codec, isNested = false): Fill | undefined {
  const tag = tagged(codec);
  if (isNested && tag?._tag === 'RecursiveType') return undefined;
  const fields = fieldsOf(codec);
  if (fields !== undefined) return objectFiller(fields);
  switch (tag?._tag) {
    case 'ReadonlyType':
      return fillerOf(tag.type, true);
    case 'ArrayType':
    case 'ReadonlyArrayType': {
      const fill = fillerOf(tag.type, true);
      return fill && ((value) => (Array.isArray(value) ? value.map(fill) : value));
    }
    case 'UnionType': {
      const members = tag.types.map((member) => ({ member, fill: fillerOf(member, true) })).filter(({ fill }) => fill);
      if (members.length === 0) return undefined;
      return (value) => members.map(({ fill }) => fill!(value)).find((one, i) => members[i]!.member.is(one)) ?? value;
    }
    default:
      return undefined;
  }
}

function objectFiller({ known }: Fields): Fill | undefined {
  const all = Array.from(known, ([name, { codec }]) => ({ name, codec, fill: fillerOf(codec, true) }));
  const omissible = all.filter(({ codec }) => allowsUndefined(codec));
  const nested = all.filter(({ fill }) => fill !== undefined);
  if (omissible.length === 0 && nested.length === 0) return undefined;
  const absent: Record<string, unknown> = Object.fromEntries(omissible.map(({ name }) => [name, undefined]));
  return (value) => {
    if (!isPlainObject(value)) return value;
    const filled = { ...absent, ...value };
    for (const { name, fill } of nested) if (Object.hasOwn(value, name)) filled[name] = fill!(value[name]);
    return filled;
  };
}
