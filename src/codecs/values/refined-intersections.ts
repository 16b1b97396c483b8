// An intersection with a union or a refined member, such as a result of `withShape`, has no `fieldsOf`. As a field it
// is stored as plain data, and that must stay: a shape is part of the digests of a release. New input is also checked
// against the codec that this module returns. Rows and events need fields, so they use that codec alone.

import * as t from 'io-ts';

import { acceptsNormalized } from './absent-fields.js';
import { GIVEN_TAGS, tagged, type Codec, type Tagged } from './codec.js';
import { fieldsOf } from './object-fields.js';
import { keyAdder } from './required-keys.js';

type Members = [t.Mixed, t.Mixed];

/** Copies a custom codec, so that memoir reads it as a refinement of `shape`. */
export function asRefinement(custom: Codec, shape: Codec): Codec {
  // Stored values lack their undefined fields, which the `is` of io-ts requires. The shape says which those are.
  const is = acceptsNormalized({ ...shape, is: custom.is });
  const tags: Tagged = { _tag: 'RefinementType', type: shape, predicate: is };
  return Object.assign(Object.create(Object.getPrototypeOf(custom)) as Codec, custom, { is, [GIVEN_TAGS]: tags });
}

/** Reads such an intersection as a refinement of its members' fields, also in a union. Leaves other codecs. */
export function withMemberShapes(codec: Codec): Codec {
  const inner = unwrapped(codec);
  const tag = tagged(inner);
  if (tag?._tag === 'UnionType') {
    const members = tag.types.map(withMemberShapes);
    const isSame = members.every((member, i) => member === tag.types[i]);
    return isSame ? codec : asRefinement(codec, t.union(members as Members));
  }
  if (tag?._tag !== 'IntersectionType' || fieldsOf(inner) !== undefined) return codec;
  const variants = variantsOf(inner);
  if (variants.every((variant) => fieldsOf(variant) === undefined)) return codec;
  return asRefinement(codec, variants.length === 1 ? variants[0]! : t.union(variants as Members));
}

/** Returns a function that intersects the variants that accept a value. Its result is undefined for fewer than two. */
export function matchingVariants(codec: Codec): (value: unknown) => Codec | undefined {
  const variants = variantsOf(codec);
  const merged = new Map<string, Codec>();
  return (value) => {
    const matches = variants.map((variant) => variant.is(keyAdder(variant)?.(value) ?? value));
    const members = variants.filter((_, i) => matches[i]);
    if (members.length < 2) return undefined;
    return merged.getOrInsertComputed(matches.join(), () => t.intersection(members as Members));
  };
}

/** Multiplies out the unions, without refinements: `(A | B) & C` has the variants `A & C` and `B & C`. */
function variantsOf(codec: Codec): readonly Codec[] {
  const tag = tagged(unwrapped(codec));
  if (tag?._tag === 'RecursiveType') return variantsOf(tag.type);
  if (tag?._tag === 'UnionType') return tag.types.flatMap(variantsOf);
  if (tag?._tag !== 'IntersectionType') return [unwrapped(codec)];
  let choices: (readonly Codec[])[] = [[]];
  for (const variants of tag.types.map(variantsOf))
    choices = choices.flatMap((chosen) => variants.map((variant) => [...chosen, variant]));
  return choices.map((members) => t.intersection(members as Members));
}

function unwrapped(codec: Codec): Codec {
  const tag = tagged(codec);
  const isWrapper = tag?._tag === 'ExactType' || tag?._tag === 'ReadonlyType' || tag?._tag === 'RefinementType';
  return isWrapper ? unwrapped(tag.type) : codec;
}
