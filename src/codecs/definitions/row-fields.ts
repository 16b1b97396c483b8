import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { tagged, type Codec } from '../values/codec.js';
import { fieldsOf, type Field } from '../values/object-fields.js';

/** The fields of an object codec, by name: for each branch of a union that has it, the field's codec there. */
export interface RowFields {
  readonly byName: ReadonlyMap<string, readonly Field[]>;
  /** The number of branches of the union; a field that every row has is in all of them. */
  readonly branches: number;
}

/** Collects the fields of a table's rows. */
export function rowFields(codec: Codec): RowFields {
  const fields = dataFields(codec, 't.strict, t.type, t.partial or a union of them');
  const { byName } = fields;
  if (byName.has('__proto__')) throw invalid('codec.__proto__', 'a field cannot be called __proto__: rename it');
  if (byName.size === 0) throw invalid('codec', `${codec.name} has no fields, so rows would have no key`);
  return fields;
}

/** Collects the fields of an object codec, which may have none. `advice` names the codecs to use instead of others. */
export function dataFields(codec: Codec, advice: string): RowFields {
  const byName = new Map<string, Field[]>();
  const branches = branchesOf(codec);
  for (const branch of branches) {
    const fields = fieldsOf(branch);
    if (fields === undefined || fields.rest !== undefined)
      throw invalid('codec', `${codec.name} is not an object with known fields: use ${advice}, or withShape()`);
    for (const [name, field] of fields.known) byName.set(name, [...(byName.get(name) ?? []), field]);
  }
  return { byName, branches: branches.length };
}

/** The members of a union, without wrappers such as refinements; else the codec itself. */
export function branchesOf(codec: Codec): readonly Codec[] {
  const tag = tagged(codec);
  switch (tag?._tag) {
    case 'UnionType':
      return tag.types.flatMap(branchesOf);
    case 'ReadonlyType':
    case 'ExactType':
    case 'RefinementType':
    case 'RecursiveType':
      return branchesOf(tag.type);
    default:
      return [codec];
  }
}

/** Returns the field of this name. @throws `DefinitionInvalid` with the names of all fields */
export function checkField(path: string, name: unknown, fields: RowFields): readonly Field[] {
  const found = typeof name === 'string' ? fields.byName.get(name) : undefined;
  if (found !== undefined) return found;
  throw invalid(path, `${show(name)} is not a field of the rows: use one of ${[...fields.byName.keys()].join(', ')}`);
}

/** Rejects fields whose type cannot be part of a key. */
export function checkKeyField(path: string, name: string, found: readonly Field[]): void {
  for (const codec of found.flatMap((field) => branchesOf(field.codec))) {
    const tag = tagged(codec)?._tag;
    if (tag !== undefined && CONTAINERS.has(tag))
      throw invalid(path, `the field ${name} is ${codec.name}, which cannot be part of a key: ${adviceFor(tag)}`);
  }
}

const CONTAINERS = new Set([
  'ArrayType',
  'ReadonlyArrayType',
  'AnyArrayType',
  'TupleType',
  'DictionaryType',
  'AnyDictionaryType',
  'InterfaceType',
  'PartialType',
  'IntersectionType',
  'BytesType',
  'ObjectType',
]);

function adviceFor(tag: string): string {
  if (tag === 'ArrayType' || tag === 'ReadonlyArrayType') return 'use { each } for its elements';
  if (tag === 'DictionaryType') return 'use { keys } or { entries } for a string map';
  return 'compute a key with { by }';
}

/** True if a field's values are primitives; Dates and values of codecs without tags are mutable. */
export function isImmutable(found: readonly Field[]): boolean {
  const tags = found.flatMap((field) => branchesOf(field.codec)).map((codec) => tagged(codec)?._tag);
  return tags.every((tag) => tag !== undefined && tag !== 'DateType' && tag !== 'UnknownType' && tag !== 'AnyType');
}
