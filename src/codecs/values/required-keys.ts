// A stored value has no undefined fields, but the `is` of `t.type({ note: t.union([t.string, t.undefined]) })` requires
// the key `note`, and the `encode` of a union calls `is`. So a program reads a copy that has these keys. Stored values
// never get them, which keeps their bytes, sizes and hashes.

import { allowsUndefined, isIoTs, tagged, type Codec } from './codec.js';
import { fieldsOf } from './object-fields.js';
import { withProbedKeys } from './probed-keys.js';
import { freezePlain, getOwn, isPlainObject } from './plain-data.js';
import { setUnknownFields, unknownFieldsOf } from './unknown-fields.js';

/** Returns a value with `undefined` for each absent key that its codec requires. Copies only what lacks a key. */
export type AddKeys = <A>(value: A) => A;

type Add = (value: unknown) => unknown;
type Data = Readonly<Record<string, unknown>>;

/** The first version of the outcome rules under which programs read these keys. */
export const KEYS_VERSION = 2;

/** The definition of a table or of an event type. */
export interface HasRequiredKeys {
  readonly addKeys?: AddKeys | undefined;
}

/** A stored row, or the data of an event, as a program reads them under these rules. */
export function withRequiredKeys<A>(value: A, of: HasRequiredKeys | undefined, rules: { readonly version: number }): A {
  return of?.addKeys === undefined || rules.version < KEYS_VERSION ? value : of.addKeys(value);
}

const compiled = new WeakMap<Codec, Add | undefined>();

/** Undefined for a codec that requires no key whose value may be undefined. */
export function keyAdder(codec: Codec): AddKeys | undefined {
  const add = compiled.getOrInsertComputed(codec, () => (mayLackKeys(codec) ? compile(codec) : undefined));
  return add as AddKeys | undefined;
}

/** As `keyAdder`, for stored rows. Each read of a row gets the same frozen copy. */
export function rowKeyAdder(codec: Codec): AddKeys | undefined {
  const add = keyAdder(codec);
  if (add === undefined) return undefined;
  const copies = new WeakMap<object, object>();
  return <A>(row: A): A => {
    if (typeof row !== 'object' || row === null) return row;
    const known = copies.get(row);
    if (known !== undefined) return known as A;
    const copy = add(row);
    if (copy === row) return row;
    freezePlain(copy, false, true);
    const unknown = unknownFieldsOf(row as Data);
    if (unknown !== undefined) setUnknownFields(copy as Data, unknown);
    copies.set(row, copy);
    return copy;
  };
}

function mayLackKeys(outer: Codec): boolean {
  const codecs = new Set([outer]);
  for (const codec of codecs) {
    if (tagged(codec) === undefined ? isIoTs(codec) : requiredKeys(codec).length > 0) return true;
    for (const part of partsOf(codec)) codecs.add(part);
  }
  return false;
}

function partsOf(codec: Codec): readonly Codec[] {
  const tag = tagged(codec);
  if (tag === undefined) return [];
  if ('props' in tag) return Object.values(tag.props);
  if ('types' in tag) return tag.types;
  if ('codomain' in tag) return [tag.codomain];
  return 'type' in tag ? [tag.type] : [];
}

/** The keys that an object must have, although their values may be undefined. */
function requiredKeys(codec: Codec): readonly string[] {
  const tag = tagged(codec);
  if (!isIoTs(codec)) return [];
  if (tag?._tag === 'DictionaryType') return allowsUndefined(tag.codomain) ? listedKeys(tag.domain) : [];
  if (tag?._tag !== 'InterfaceType') return [];
  return Object.keys(tag.props).filter((name) => isIoTs(tag.props[name]!) && allowsUndefined(tag.props[name]!));
}

/** The keys of a `t.record` whose domain consists of literals. */
function listedKeys(domain: Codec): readonly string[] {
  const tag = tagged(domain);
  if (tag?._tag === 'KeyofType') return Object.keys(tag.keys);
  if (tag?._tag === 'LiteralType') return typeof tag.value === 'string' ? [tag.value] : [];
  const lists = tag?._tag === 'UnionType' ? tag.types.map(listedKeys) : [];
  return lists.every((keys) => keys.length > 0) ? lists.flat() : [];
}

function compile(codec: Codec): Add {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'InterfaceType':
    case 'PartialType': {
      const nested = Object.entries(tag.props).flatMap(([name, field]) => fieldAdders([name], keyAdder(field)));
      return objectAdder(requiredKeys(codec), () => nested);
    }
    case 'DictionaryType': {
      const add = keyAdder(tag.codomain);
      return objectAdder(requiredKeys(codec), (map) => fieldAdders(Object.keys(map), add));
    }
    case 'ArrayType':
    case 'ReadonlyArrayType':
      return listAdder(() => tag.type);
    case 'TupleType':
      return listAdder((index) => tag.types[index]);
    case 'IntersectionType':
      return (value) => tag.types.reduce((result, member) => addKeys(member, result), value);
    case 'UnionType':
      return unionAdder(tag.types);
    case 'ExactType':
    case 'ReadonlyType':
    case 'RefinementType':
    case 'RecursiveType':
      return (value) => addKeys(tag.type, value);
    default:
      return (value) => withProbedKeys(codec, value);
  }
}

/** Compiles a codec at its first use, so that it can refer to itself. */
function addKeys(codec: Codec | undefined, value: unknown): unknown {
  if (codec === undefined || typeof value !== 'object') return value;
  return keyAdder(codec)?.(value) ?? value;
}

type FieldAdder = readonly [name: string, add: Add];

function fieldAdders(names: readonly string[], add: Add | undefined): readonly FieldAdder[] {
  return add === undefined ? [] : names.map((name) => [name, add]);
}

function objectAdder(required: readonly string[], nestedOf: (value: Data) => readonly FieldAdder[]): Add {
  return (value) => {
    if (!isPlainObject(value)) return value;
    let copy: Record<string, unknown> | undefined;
    for (const [name, add] of nestedOf(value)) {
      const stored = getOwn(value, name);
      const item = typeof stored === 'object' ? add(stored) : stored;
      if (!Object.is(item, stored)) (copy ??= { ...value })[name] = item;
    }
    for (const name of required) if (!Object.hasOwn(value, name)) copy = { ...(copy ?? value), [name]: undefined };
    return copy ?? value;
  };
}

function listAdder(codecAt: (index: number) => Codec | undefined): Add {
  return (list) => {
    if (!Array.isArray(list)) return list;
    const items = list.map((item, index) => addKeys(codecAt(index), item));
    return items.every((item, index) => Object.is(item, list[index])) ? list : items;
  };
}

/** Adds the keys of the member that the value was stored as: the first that accepts it and knows all its fields. */
function unionAdder(members: readonly Codec[]): Add {
  const plan = members.map((member) => ({ member, fits: fieldCheck(member) }));
  return (value) => {
    // In an intersection, the value also has the fields of the other parts, so that no member may know them all.
    for (const knowsAll of [true, false]) {
      for (const { member, fits } of plan) {
        if (!fits(value, knowsAll)) continue;
        const result = addKeys(member, value);
        if (member.is(result)) return result;
      }
    }
    return value;
  };
}

/** Rules out a member by its literals and its names, so that a recursive union does not visit a value once for each. */
function fieldCheck(member: Codec): (value: unknown, knowsAll: boolean) => boolean {
  const fields = fieldsOf(member);
  if (fields === undefined || fields.rest !== undefined) return (_, knowsAll) => knowsAll;
  const tags = [...fields.known].filter(([, field]) => !field.optional && listedKeys(field.codec).length > 0);
  return (value, knowsAll) =>
    isPlainObject(value) &&
    tags.every(([name, { codec }]) => codec.is(value[name])) &&
    Object.keys(value).every((name) => fields.known.has(name)) === knowsAll;
}
