import { invalidDefinition as invalid } from '../../platform/errors.js';
import { unwrapCodec, type UnwrappedCodec } from './unwrap-codec.js';
import { findDiscriminant, setBranchPredicates, type BranchPredicate } from './union-branch.js';
import { isIoTs, tagged, type Codec } from '../values/codec.js';
import { sortedEnumValues, fromEnumValue } from './enum-value.js';
import { avroTypeName } from './named-shapes.js';
import { satisfiesRefinement } from '../values/codec.js';
import type { Field } from '../values/object-fields.js';
import { acceptsNormalized } from '../values/absent-fields.js';
import { avroName, typeName } from './avro-names.js';
import { plainShape } from './plain-shapes.js';
import { enumShape, type CodecLocation } from './shape-context.js';
import { SCALARS, type EnumValue, type Shape } from './shape.js';

/** A member of a union that is not itself a union. */
interface Leaf extends UnwrappedCodec {
  readonly accepts: (value: unknown) => boolean;
}

/**
 * Derives the shape of a union. It is the shape of a single branch if that includes the others, and `plain` if a member
 * accepts any data.
 */
export function unionShape(union: UnwrappedCodec, location: CodecLocation): Shape {
  const leaves = distinct(leavesOf(union, location.path, new Set())).filter(({ type }) => type.kind !== 'undefined');
  const kinds = new Set(leaves.map(({ type }) => type.kind));
  if (kinds.has('number')) kinds.delete('int');
  if (arePlain(leaves) || leaves.some((leaf) => containsItself(leaf, location.path)))
    return plainShape((value) => union.codec.is(value), union.codec.name);
  const many = leaves.flatMap(({ type }) => (type.kind === 'list' ? ['array'] : type.kind === 'map' ? ['map'] : []));
  refuseDuplicates(union.codec, many, location.path);
  const branches: Shape[] = SCALARS.filter((kind) => kinds.has(kind)).map((kind) => ({ kind }));
  const accepted = new Map<Leaf, number>();
  const values = otherValues(leaves, kinds);
  if (values.length > 0) {
    const enums = leaves.filter(({ type }) => type.kind === 'enum');
    const named = enums.length === 1 ? enums[0]! : union;
    branches.push(enumShape(named, values, { ...location, name: `${location.name}.enum` }));
  }
  for (const { leaf, name } of objectsOf(leaves, location)) {
    accepted.set(leaf, branches.length);
    branches.push(location.context.deriveNested(leaf, { ...location, name }));
  }
  if (branches.length === 0) return { kind: 'null' };
  if (branches.length === 1) return branches[0]!;
  refuseDuplicates(union.codec, branches.map(avroTypeName), location.path);
  const shape: Shape = { kind: 'union', branches };
  const predicates = leaves.flatMap((leaf): BranchPredicate[] => {
    const branch = accepted.get(leaf);
    return branch === undefined ? [] : [{ branch, accepts: leaf.accepts }];
  });
  setBranchPredicates(shape, predicates);
  return shape;
}

const LONGS = ['int', 'bigint', 'date'] as const;

function arePlain(leaves: readonly Leaf[]): boolean {
  const kinds = new Set(leaves.map(({ type }) => type.kind));
  if (kinds.has('number')) kinds.delete('int');
  // Avro encodes integers, bigints and dates as the same type, so a union could not distinguish them.
  return kinds.has('plain') || LONGS.filter((kind) => kinds.has(kind)).length > 1;
}

/**
 * True for a list or a map of io-ts that contains itself with no object between, as those of `Json` do. Only a named
 * shape can be recursive, so it is stored as plain data. For a Standard Schema, `readStructure` makes that choice.
 */
export function containsItself({ codec, type }: UnwrappedCodec, path: string): boolean {
  if (!('item' in type) || !isIoTs(codec)) return false;
  const items = new Set([type.item]);
  for (const item of items) {
    const leaves = leavesOf(unwrapCodec(item, path), path, new Set());
    for (const leaf of arePlain(leaves) ? [] : leaves) {
      if (leaf.codec === codec) return true;
      if ('item' in leaf.type) items.add(leaf.type.item);
    }
  }
  return false;
}

/** Flattens nested unions. */
function leavesOf(bare: UnwrappedCodec, path: string, visited: ReadonlySet<Codec>): Leaf[] {
  const { codec, type, refinements } = bare;
  const refined = (value: unknown): boolean =>
    refinements.every((refinement) => satisfiesRefinement(refinement, value));
  if (type.kind !== 'union') {
    const accepts = acceptsNormalized(codec);
    return [{ ...bare, accepts: (value) => accepts(value) && refined(value) }];
  }
  if (visited.has(codec)) throw invalid(path, `${codec.name} is a member of itself: remove it`);
  const within = new Set([...visited, codec]);
  return type.members
    .flatMap((member) => leavesOf(unwrapCodec(member, path), path, within))
    .map((leaf) => ({ ...leaf, accepts: (value) => leaf.accepts(value) && refined(value) }));
}

/** Merges refinements of the same codec, whose values belong to one branch. */
function distinct(leaves: readonly Leaf[]): Leaf[] {
  const byCodec = new Map<Codec, Leaf>();
  for (const leaf of leaves) {
    const first = byCodec.get(leaf.codec);
    const merged = first && { ...first, accepts: (value: unknown) => first.accepts(value) || leaf.accepts(value) };
    byCodec.set(leaf.codec, merged ?? leaf);
  }
  return [...byCodec.values()];
}

/** The values of all enums, except those that another branch includes. */
function otherValues(leaves: readonly Leaf[], kinds: ReadonlySet<string>): EnumValue[] {
  const values = leaves.flatMap(({ type }) => (type.kind === 'enum' ? type.values : []));
  return values.filter((value) => {
    const literal = fromEnumValue(value);
    return !(kinds.has(typeof literal) || (kinds.has('int') && Number.isSafeInteger(literal)));
  });
}

/** The lists, maps, objects and tuples of a union, sorted by name, with a name for each that has none. */
function objectsOf(leaves: readonly Leaf[], location: CodecLocation): { leaf: Leaf; name: string }[] {
  const tags = tagNames(leaves);
  const nameless: Record<'record' | 'tuple', number> = { record: 0, tuple: 0 };
  const named = leaves.flatMap((leaf) => {
    const { kind } = leaf.type;
    if (kind === 'list' || kind === 'map') return [{ leaf, name: location.name, rank: kind }];
    if (kind !== 'record' && kind !== 'tuple') return [];
    const rank = location.context.names.get(leaf.codec) ?? (leaf.name === undefined ? undefined : typeName(leaf.name));
    const tag = tags.get(leaf);
    const name = `${location.name}.${tag === undefined ? kind : `tag.${tag}`}`;
    if (rank === undefined && tag === undefined && nameless[kind]++ > 0)
      throw invalid(
        location.path,
        `two ${kind === 'record' ? 'objects' : 'tuples'} of this union have neither a name nor a tag: name them, ` +
          `as in t.strict({ … }, 'Circle'), or give each a field with a t.literal of its own`,
      );
    return [{ leaf, name, rank: rank ?? name }];
  });
  return named.toSorted((a, b) => (a.rank < b.rank ? -1 : a.rank > b.rank ? 1 : 0));
}

/** Names a union's objects by their discriminant value. If they share no discriminant, tries only the unnamed ones. */
function tagNames(leaves: readonly Leaf[]): Map<Leaf, string> {
  const records = leaves.flatMap((leaf) =>
    leaf.type.kind === 'record' ? [{ leaf, literals: literalFields(leaf.type.fields) }] : [],
  );
  for (const some of [records, records.filter(({ leaf }) => leaf.name === undefined)]) {
    const tag = some.length > 1 ? findDiscriminant(some.map(({ literals }) => literals)) : undefined;
    if (tag === undefined) continue;
    return new Map(some.map(({ leaf, literals }) => [leaf, avroName(literals.get(tag)!.map(fromEnumValue).join())]));
  }
  return new Map();
}

/** The fields that hold only literals, with their values. */
function literalFields(fields: ReadonlyMap<string, Field>): Map<string, EnumValue[]> {
  const literals = new Map<string, EnumValue[]>();
  for (const [name, { codec, optional }] of fields) {
    const values = optional ? undefined : literalsOf(codec);
    if (values !== undefined) literals.set(name, values);
  }
  return literals;
}

/** The sorted values of a codec of literals; undefined for other codecs. */
function literalsOf(codec: Codec): EnumValue[] | undefined {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'LiteralType':
    case 'KeyofType': {
      const { type } = unwrapCodec(codec, '');
      return type.kind === 'enum' ? sortedEnumValues(type.values) : undefined;
    }
    case 'ReadonlyType':
    case 'RefinementType':
      return literalsOf(tag.type);
    case 'UnionType': {
      const all = tag.types.map(literalsOf);
      return all.every((values) => values !== undefined) ? sortedEnumValues(all.flat()) : undefined;
    }
    default:
      return undefined;
  }
}

/** Rejects two branches of the same Avro type, because Avro identifies branches only by type. */
function refuseDuplicates(codec: Codec, types: readonly string[], path: string): void {
  const duplicate = types.find((type, i) => types.indexOf(type) < i);
  if (duplicate === undefined) return;
  throw invalid(
    path,
    `${codec.name} has two branches of the Avro type ${duplicate}: put one into a field of an object`,
  );
}
