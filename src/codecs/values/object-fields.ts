import * as t from 'io-ts';

import { tagged, type Codec, type Tagged } from './codec.js';

export interface Field {
  readonly codec: Codec;
  readonly optional: boolean;
}

/** The known fields of an object by name, and the codec of all other fields, if others are allowed. */
export interface Fields {
  readonly known: ReadonlyMap<string, Field>;
  readonly rest: Codec | undefined;
}

/** The fields of an object codec, through `exact`, `readonly` and intersections; undefined for other codecs. */
export function fieldsOf(codec: Codec): Fields | undefined {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'InterfaceType':
    case 'PartialType': {
      const optional = tag._tag === 'PartialType';
      const known = Object.entries(tag.props).map(([name, field]) => [name, { codec: field, optional }] as const);
      return { known: new Map(known), rest: undefined };
    }
    case 'DictionaryType':
      return dictionaryFields(tag);
    case 'ExactType':
    case 'ReadonlyType':
      return fieldsOf(tag.type);
    case 'IntersectionType':
      return mergedFields(tag.types);
    default:
      return undefined;
  }
}

function dictionaryFields(tag: Extract<Tagged, { readonly _tag: 'DictionaryType' }>): Fields {
  const domain = tagged(tag.domain);
  if (domain?._tag === 'KeyofType') {
    const names = Object.keys(domain.keys);
    return { known: new Map(names.map((name) => [name, { codec: tag.codomain, optional: false }])), rest: undefined };
  }
  return { known: new Map(), rest: tag.codomain };
}

/** Merges the fields of an intersection; undefined if a member is not an object, so that its `is` must decide. */
function mergedFields(members: readonly Codec[]): Fields | undefined {
  const known = new Map<string, Field>();
  let rest: Codec | undefined;
  for (const member of members) {
    const fields = fieldsOf(member);
    if (fields === undefined) return undefined;
    rest ??= fields.rest;
    for (const [name, field] of fields.known) {
      const other = known.get(name);
      known.set(name, other === undefined ? field : sharedField(other, field));
    }
  }
  return { known, rest };
}

/** Merges a field that two members of an intersection define. A required one sets the type; nested fields combine. */
function sharedField(first: Field, second: Field): Field {
  const [base, other] = first.optional ? [second, first] : [first, second];
  return { codec: widened(base.codec, other.codec), optional: base.optional };
}

/**
 * Adds the fields that only `other` knows to the objects in `base`, at any depth. The result may lack refinements: the
 * members of the intersection check those. It is `base` itself if nothing is added, which keeps the stored shape.
 */
function widened(base: Codec, other: Codec): Codec {
  const tag = tagged(base);
  switch (tag?._tag) {
    case 'ExactType':
    case 'ReadonlyType':
    case 'RefinementType':
      return rebuilt(base, tag.type, other, (inner) => inner);
    case 'ArrayType':
    case 'ReadonlyArrayType': {
      const list = tagged(innermost(other));
      const isList = list?._tag === 'ArrayType' || list?._tag === 'ReadonlyArrayType';
      return isList ? rebuilt(base, tag.type, list.type, t.array) : base;
    }
    case 'UnionType': {
      const present = presentMember(tag.types);
      const withPresent = (inner: t.Mixed): Codec =>
        t.union(tag.types.map((member) => (member === present ? inner : member)) as Members);
      return present === undefined ? base : rebuilt(base, present, other, withPresent);
    }
    default:
      return widenedObject(base, innermost(other));
  }
}

type Members = [t.Mixed, t.Mixed];

/** Widens the one part of a codec, and builds the codec again if the part has changed. */
function rebuilt(whole: Codec, part: Codec, other: Codec, build: (part: t.Mixed) => Codec): Codec {
  const wide = widened(part, other);
  return wide === part ? whole : build(wide as t.Mixed);
}

function widenedObject(base: Codec, other: Codec): Codec {
  const own = fieldsOf(base);
  const more = fieldsOf(other);
  if (own === undefined || more === undefined) return base;
  if (own.rest !== undefined) {
    const isMap = own.known.size === 0 && more.rest !== undefined;
    return isMap ? rebuilt(base, own.rest, more.rest, (value) => t.record(t.string, value)) : base;
  }
  const fields = new Map(own.known);
  for (const [name, field] of more.known) {
    const known = own.known.get(name);
    fields.set(name, known === undefined ? field : { ...known, codec: widened(known.codec, field.codec) });
  }
  if ([...fields].every(([name, { codec }]) => codec === own.known.get(name)?.codec)) return base;
  // Build an intersection with one member per field, to preserve the order of required and optional fields.
  const members = [...fields].map(([name, { codec, optional }]) => {
    const props = { [name]: codec as t.Mixed };
    return optional ? t.partial(props) : t.type(props);
  });
  return t.intersection(members as unknown as Members, `(${base.name} & ${other.name})`);
}

/** A codec without its wrappers, and without null and undefined as alternatives. */
function innermost(codec: Codec): Codec {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'ExactType':
    case 'ReadonlyType':
    case 'RefinementType':
      return innermost(tag.type);
    case 'UnionType': {
      const present = presentMember(tag.types);
      return present === undefined ? codec : innermost(present);
    }
    default:
      return codec;
  }
}

/** The only member of a union besides null and undefined; undefined if it has several. */
function presentMember(members: readonly Codec[]): Codec | undefined {
  const present = members.filter((member) => !['NullType', 'UndefinedType'].includes(tagged(member)?._tag ?? ''));
  return present.length === 1 ? present[0] : undefined;
}
