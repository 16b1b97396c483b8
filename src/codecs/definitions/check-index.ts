import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { isObject, tagged } from '../values/codec.js';
import type { CheckedIndexSpec, Row } from './index-definition.js';
import { branchesOf, checkField, checkKeyField, isImmutable, type RowFields } from './row-fields.js';
import type { Field } from '../values/object-fields.js';

/** The name of the primary key among the indexes. */
export const PRIMARY = 'primaryKey' as const;

const OPTIONS = ['unique', 'sparse', 'where', 'lower'];
const FORMS = ['on', 'each', 'keys', 'entries', 'by'] as const;

/** Validates an index specification. @throws `DefinitionInvalid` */
export function checkIndex(name: string, value: unknown, fields: RowFields): CheckedIndexSpec {
  const path = `indexes.${name}`;
  if (name === PRIMARY || name === '__proto__' || name === '')
    throw invalid(path, 'this name is reserved: choose another');
  const spec = Array.isArray(value) ? { on: value as unknown } : value;
  if (!isObject(spec))
    throw invalid(path, `must be a list of fields, or { on | each | keys | entries | by }, got ${show(value)}`);
  const options = spec as Readonly<Record<string, unknown>>;
  const forms = FORMS.filter((form) => options[form] !== undefined);
  const kind = forms[0];
  if (kind === undefined || forms.length > 1) throw invalid(path, `needs exactly one of ${FORMS.join(', ')}`);
  refuseUnknownOptions(`${path}.`, options, [...FORMS, ...OPTIONS], 'is not an option of an index');
  const names = kind === 'by' ? [] : checkIndexFields(path, kind, options[kind], fields);
  return {
    kind,
    fields: names,
    immutable: names.every((field) => isImmutable(fields.byName.get(field)!)),
    by: kind === 'by' ? callback<(row: Row) => readonly unknown[] | undefined>(`${path}.by`, options['by']) : undefined,
    unique: flag(`${path}.unique`, options['unique']),
    sparse: options['sparse'] === 'null' ? 'null' : flag(`${path}.sparse`, options['sparse']),
    lower: flag(`${path}.lower`, options['lower']),
    where: options['where'] === undefined ? undefined : callback(`${path}.where`, options['where']),
  };
}

function checkIndexFields(
  path: string,
  kind: 'on' | 'each' | 'keys' | 'entries',
  value: unknown,
  fields: RowFields,
): readonly string[] {
  const names: readonly unknown[] = kind === 'on' && Array.isArray(value) ? value : [value];
  if (kind === 'on' && (!Array.isArray(value) || names.length === 0))
    throw invalid(path, 'needs a list of at least one field');
  for (const name of names) {
    const field = checkField(path, name, fields);
    if (kind === 'on') checkKeyField(path, name as string, field);
    else checkContainer(path, name as string, kind, field);
  }
  return [...(names as readonly string[])];
}

function checkContainer(path: string, name: string, kind: 'each' | 'keys' | 'entries', found: readonly Field[]): void {
  const wanted =
    kind === 'each' ? ['ArrayType', 'ReadonlyArrayType', 'AnyArrayType'] : ['DictionaryType', 'AnyDictionaryType'];
  const tags = found.flatMap((field) => branchesOf(field.codec)).map((codec) => tagged(codec)?._tag);
  if (tags.some((tag) => tag === undefined || wanted.includes(tag))) return;
  throw invalid(
    path,
    `{ ${kind} } needs ${kind === 'each' ? 'an array' : 'a string map'}, ` +
      `and the field ${name} is ${found[0]!.codec.name}`,
  );
}

function flag(path: string, value: unknown): boolean {
  if (value !== undefined && typeof value !== 'boolean')
    throw invalid(path, `must be true or false, got ${show(value)}`);
  return value === true;
}

function callback<F>(path: string, value: unknown): F {
  if (typeof value !== 'function') throw invalid(path, `must be a function of the row, got ${show(value)}`);
  return value as F;
}
