import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { toMemoirError } from '../bytes/value-error.js';
import { copyPlain, getOwn, isPlainObject } from '../values/plain-data.js';
import type { Input } from './table-types.js';
import type { TableDefinition } from './table.js';

/**
 * Declares which fields of an event or of `meta` are personal, and whose they are. `erase` replaces exactly these. A
 * declaration also says that the other fields are not personal, so those fields alone never cause an erasure to be
 * refused.
 *
 * If an erasure removes the whole row, a string in `key` becomes `'erased'` too, so a projection by that field gathers
 * all erased people in one row. The declarations of events and of `meta` also apply to batches that were written before
 * you added them. Timers and deliveries are erased like their events.
 */
export interface PersonalFields<D, Context = string | undefined> {
  /** The table that has the person's row. */
  readonly table: string;
  /**
   * The field, or fields, that hold the primary key of the person's row. Or a pure function that returns the key, or
   * undefined if the data do not belong to a person. Its second argument is the stream of an event, or the user of a
   * command.
   */
  readonly key: (keyof D & string) | readonly (keyof D & string)[] | ((data: D, context: Context) => unknown);
  /** The personal fields, with the values that replace them; undefined removes an optional field. */
  readonly fields: { readonly [F in keyof D & string]?: Input<D[F]> | undefined };
  /**
   * Maps each personal field to a field of the person's row: when `erase` erases only some fields of the row, it
   * replaces the personal fields that map to them. Default: the row's field of the same name.
   */
  readonly from?: { readonly [F in keyof D & string]?: string };
}

type Data = Readonly<Record<string, unknown>>;

/** A checked declaration of personal fields. */
export interface PersonalRule {
  /** Where it is declared, for errors. */
  readonly path: string;
  readonly table: string;
  /** Empty if a function returns the key. */
  readonly keyFields: readonly string[];
  /** Returns the primary key of the person's row, or undefined if the data do not belong to a person. */
  readonly keyOf: (data: Data, context: unknown) => unknown;
  /** The personal fields, with their replacements. */
  readonly fields: ReadonlyMap<string, unknown>;
  /** Maps a personal field to the row's field that it is erased with, if their names differ. */
  readonly from: ReadonlyMap<string, string>;
}

const OPTIONS = ['table', 'key', 'fields', 'from'];

/**
 * Checks one declaration, or a list of them.
 *
 * @param known the fields of the data; undefined if they can have any
 * @returns undefined if nothing is declared
 * @throws `DefinitionInvalid`
 */
export function personalRules(
  path: string,
  given: unknown,
  known?: readonly string[],
): readonly PersonalRule[] | undefined {
  if (given === undefined) return undefined;
  if (!Array.isArray(given)) return [personalRule(path, given, known)];
  return given.map((one, i) => personalRule(`${path}.${i}`, one, known));
}

function personalRule(path: string, given: unknown, known: readonly string[] | undefined): PersonalRule {
  if (!isPlainObject(given)) throw invalid(path, `must be { table, key, fields }, got ${show(given)}`);
  refuseUnknownOptions(`${path}.`, given, OPTIONS);
  const { table, key, fields, from = {} } = given;
  if (typeof table !== 'string') throw invalid(`${path}.table`, `must be the name of a table, got ${show(table)}`);
  if (!isPlainObject(fields))
    throw invalid(`${path}.fields`, `must be an object with the replacements by field, got ${show(fields)}`);
  const keyFields = typeof key === 'function' ? [] : keyFieldsOf(`${path}.key`, key);
  for (const [option, names] of Object.entries({ key: keyFields, fields: Object.keys(fields) })) {
    const unknown = names.find((name) => known?.includes(name) === false);
    if (unknown !== undefined) throw invalid(`${path}.${option}`, `the data have no field ${show(unknown)}`);
  }
  const isMapping = ([name, field]: [string, unknown]): boolean =>
    Object.hasOwn(fields, name) && typeof field === 'string';
  if (!isPlainObject(from) || !Object.entries(from).every(isMapping))
    throw invalid(`${path}.from`, `must have a field of the row for some of \`fields\`, got ${show(from)}`);
  return {
    path,
    table,
    keyFields,
    keyOf: typeof key === 'function' ? (key as PersonalRule['keyOf']) : (data) => keyIn(data, keyFields),
    fields: new Map(
      Object.entries(fields).map(([name, value]) => [name, replacement(`${path}.fields.${name}`, value)]),
    ),
    from: new Map(Object.entries(from as Readonly<Record<string, string>>)),
  };
}

/** Checks a declaration against the definition of the table that it names. @throws `DefinitionInvalid` */
export function checkRuleTable(
  { path, table, keyFields, from }: PersonalRule,
  definition: Pick<TableDefinition, 'primaryKey' | 'shape'> | undefined,
): void {
  if (definition === undefined) throw invalid(`${path}.table`, `the store has no table ${show(table)}`);
  const { primaryKey, shape } = definition;
  if (keyFields.length > 0 && keyFields.length !== primaryKey.length)
    throw invalid(`${path}.key`, `must have a field for each part of the key of ${table} (${primaryKey.join(', ')})`);
  for (const [name, field] of from)
    if (shape.kind === 'record' && !shape.fields.some((one) => one.name === field))
      throw invalid(`${path}.from.${name}`, `${table} has no field ${show(field)}`);
}

function keyFieldsOf(path: string, key: unknown): readonly string[] {
  const names: readonly unknown[] = Array.isArray(key) ? [...key] : [key];
  if (names.length > 0 && names.every((name) => typeof name === 'string')) return names;
  throw invalid(path, `must be a field, a list of fields or a function, got ${show(key)}`);
}

function keyIn(data: Data, fields: readonly string[]): unknown {
  const parts = fields.map((field) => getOwn(data, field));
  if (parts.includes(undefined)) return undefined;
  return parts.length === 1 ? parts[0] : parts;
}

function replacement(path: string, value: unknown): unknown {
  try {
    return value === undefined ? undefined : copyPlain(value, 'DefinitionInvalid');
  } catch (error) {
    throw toMemoirError(error, path);
  }
}
