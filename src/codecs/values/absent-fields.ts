import { allowsUndefined, tagged, type Codec } from './codec.js';
import { fieldsOf, type Fields } from './object-fields.js';
import { isPlainObject } from './plain-data.js';

/** Copies a value, with `undefined` in the absent fields that allow it. */
type Fill = (value: unknown) => unknown;

type Seen = Map<Codec, Fill | undefined>;

/** The codec's `is`, except that fields that may be undefined may also be absent, as they are in normal form. */
export function acceptsNormalized(codec: Codec): (value: unknown) => boolean {
  const omissible = [...(fieldsOf(codec)?.known ?? [])].filter(([, field]) => allowsUndefined(field.codec));
  const absent: Record<string, undefined> = Object.fromEntries(omissible.map(([name]) => [name, undefined]));
  let nested: { readonly fill: Fill | undefined } | undefined;
  return (value) => {
    if (codec.is(omissible.length > 0 && isPlainObject(value) ? { ...absent, ...value } : value)) return true;
    if (typeof value !== 'object' || value === null) return false;
    // Compile lazily, because inspecting a recursive codec while it is being defined would change its shape.
    nested ??= { fill: nestedFiller(codec) };
    return nested.fill !== undefined && codec.is(nested.fill(value));
  };
}

/** Undefined unless a field below the top level can be absent. */
function nestedFiller(codec: Codec): Fill | undefined {
  const seen: Seen = new Map([[codec, undefined]]);
  const fields = fieldsOf(codec);
  if (fields === undefined) return compile(codec, seen);
  const isNested = [...fields.known.values()].some((field) => fillerOf(field.codec, seen) !== undefined);
  return isNested ? objectFiller(fields, seen) : undefined;
}

/** Returns a codec's `Fill`, or undefined if it has no field to fill. Does not descend into recursive codecs. */
function fillerOf(codec: Codec, seen: Seen): Fill | undefined {
  if (seen.has(codec) || tagged(codec)?._tag === 'RecursiveType') return seen.get(codec);
  seen.set(codec, undefined);
  seen.set(codec, compile(codec, seen));
  return seen.get(codec);
}

function compile(codec: Codec, seen: Seen): Fill | undefined {
  const tag = tagged(codec);
  const fields = fieldsOf(codec);
  if (fields !== undefined) return objectFiller(fields, seen);
  switch (tag?._tag) {
    case 'ReadonlyType':
      return fillerOf(tag.type, seen);
    case 'ArrayType':
    case 'ReadonlyArrayType': {
      const fill = fillerOf(tag.type, seen);
      return fill && ((value) => (Array.isArray(value) ? value.map(fill) : value));
    }
    case 'UnionType': {
      const members = tag.types.map((member) => ({ member, fill: fillerOf(member, seen) })).filter(({ fill }) => fill);
      if (members.length === 0) return undefined;
      return (value) => members.map(({ fill }) => fill!(value)).find((one, i) => members[i]!.member.is(one)) ?? value;
    }
    default:
      return undefined;
  }
}

function objectFiller({ known }: Fields, seen: Seen): Fill | undefined {
  const all = Array.from(known, ([name, { codec }]) => ({ name, codec, fill: fillerOf(codec, seen) }));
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
