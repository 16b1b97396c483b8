import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { isObject } from '../values/codec.js';
import type { ReferenceDefinition } from './reference-types.js';
import { checkField, checkKeyField, type RowFields } from './row-fields.js';

const OPTIONS = ['fields', 'to', 'onDelete', 'deferrable', 'existing'];

/** Validates the references of a table, except for the tables that they refer to. @throws `DefinitionInvalid` */
export function checkReferences(
  value: unknown,
  fields: RowFields,
  primaryKey: readonly string[],
): readonly ReferenceDefinition[] {
  if (value === undefined) return [];
  if (!isObject(value) || Array.isArray(value))
    throw invalid('references', `must be an object of references by name, got ${show(value)}`);
  return Object.entries(value).map(([name, given]) => checkReference(name, given, fields, primaryKey));
}

function checkReference(
  name: string,
  given: unknown,
  fields: RowFields,
  primaryKey: readonly string[],
): ReferenceDefinition {
  const path = `references.${name}`;
  if (name === '' || !name.isWellFormed()) throw invalid(path, 'the name must be a non-empty, well-formed string');
  if (!isObject(given)) throw invalid(path, `must be { fields, to, onDelete }, got ${show(given)}`);
  refuseUnknownOptions(`${path}.`, given, OPTIONS, `is not an option: use ${OPTIONS.join(', ')}`);
  const { fields: names, to, onDelete = 'restrict', deferrable = false, existing = 'refuse' } = given as Given;
  if (to !== 'self' && typeof to !== 'function')
    throw invalid(`${path}.to`, `must be a function that returns a table, or 'self', got ${show(to)}`);
  if (!isOneOf(onDelete, ['restrict', 'cascade', 'setNull']))
    throw invalid(`${path}.onDelete`, `must be 'restrict', 'cascade' or 'setNull', got ${show(onDelete)}`);
  if (typeof deferrable !== 'boolean')
    throw invalid(`${path}.deferrable`, `must be true or false, got ${show(deferrable)}`);
  if (!isOneOf(existing, ['refuse', 'report']))
    throw invalid(`${path}.existing`, `must be 'refuse' or 'report', got ${show(existing)}`);
  const held = checkReferenceFields(`${path}.fields`, names, fields);
  if (onDelete === 'setNull') checkNullable(path, held, fields, primaryKey);
  return { name, fields: held, to: to === 'self' ? undefined : (to as () => unknown), onDelete, deferrable, existing };
}

type Given = Readonly<Partial<Record<keyof ReferenceDefinition, unknown>>>;

function isOneOf<A extends string>(value: unknown, all: readonly A[]): value is A {
  return all.includes(value as A);
}

function checkReferenceFields(path: string, names: unknown, fields: RowFields): readonly string[] {
  if (!Array.isArray(names) || names.length === 0)
    throw invalid(path, `must be a list of at least one field, got ${show(names)}`);
  for (const name of names as readonly unknown[]) checkKeyField(path, name as string, checkField(path, name, fields));
  if (new Set(names).size < names.length) throw invalid(path, 'names a field twice');
  return Object.freeze([...(names as readonly string[])]);
}

/** For `setNull`: every row must accept null in these fields, and the update must not change its primary key. */
function checkNullable(path: string, names: readonly string[], fields: RowFields, primaryKey: readonly string[]): void {
  for (const name of names) {
    if (primaryKey.includes(name))
      throw invalid(`${path}.onDelete`, `setNull would change the primary key, which has the field ${name}`);
    if (fields.byName.get(name)!.every(({ codec }) => codec.is(null))) continue;
    throw invalid(`${path}.onDelete`, `setNull needs fields that allow null, and ${name} does not`);
  }
}
