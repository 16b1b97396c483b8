// Guesses which table an object is a row of. Object identity does not work: handlers spread rows, queries select from
// them, and a stored outcome is a copy. So the object is looked up by primary key, or else matched by field names.

import { equalPlain, getOwn, isPlainObject, type Shape, type TableDefinition } from '../../../core/facade.js';
import type { Row } from './policy.js';

/** The fields of a table, or of one branch of its union. */
export interface RowForm {
  readonly table: string;
  readonly primaryKey: readonly string[];
  readonly fields: ReadonlySet<string>;
  readonly required: readonly string[];
}

/** Finds the versions of a row that a command can have seen. */
export type FindRows = (table: string, key: unknown) => readonly (Row | undefined)[];

/** An object with this many fields of a table counts as one of its rows, whatever else it has. */
const ENOUGH_FIELDS = 3;

export function formsOf(tables: ReadonlyMap<string, TableDefinition>): readonly RowForm[] {
  const formsOfShape = (table: string, shape: Shape): readonly RowForm[] => {
    if (shape.kind === 'union') return shape.branches.flatMap((branch) => formsOfShape(table, branch));
    if (shape.kind !== 'record') return [];
    const required = shape.fields.filter(({ optional }) => !optional).map(({ name }) => name);
    return [
      {
        table,
        primaryKey: tables.get(table)!.primaryKey,
        fields: new Set(shape.fields.map(({ name }) => name)),
        required,
      },
    ];
  };
  return [...tables].flatMap(([table, { shape }]) => formsOfShape(table, shape));
}

/**
 * The tables with `field` that an object most likely comes from; empty if it resembles no row. Prefers tables whose row
 * with the object's key has the same value in `field`, and then those that share the most fields with the object.
 */
export function likeliestTables(
  object: Row,
  field: string,
  forms: readonly RowForm[],
  find: FindRows,
): readonly string[] {
  if (getOwn(object, field) === undefined) return [];
  const having = forms.filter((form) => form.fields.has(field));
  const rowsOf = (form: RowForm): readonly Row[] => rowsUnderKey(object, form, find);
  const holding = having.filter((form) => rowsOf(form).some((row) => equalPlain(row[field], object[field])));
  const alike = having.filter((form) => isAlike(object, form));
  // A table whose row under that key has another value comes last: the object may be joined from two rows.
  const unrefuted = alike.filter((form) => rowsOf(form).length === 0);
  const candidates = [holding, unrefuted].find(({ length }) => length > 0) ?? alike;
  const most = Math.max(...candidates.map((form) => sharedFields(object, form)));
  return candidates.filter((form) => sharedFields(object, form) === most).map(({ table }) => table);
}

function sharedFields(object: Row, { fields }: RowForm): number {
  return Object.keys(object).filter((name) => fields.has(name)).length;
}

export function isAlike(object: Row, form: RowForm): boolean {
  const shared = sharedFields(object, form);
  if (shared < 2) return false;
  if (shared >= ENOUGH_FIELDS || form.required.every((name) => Object.hasOwn(object, name))) return true;
  return Object.keys(object).every((name) => form.fields.has(name) || mayBeRelated(object[name]));
}

/** The argument for `get` of the form's table. Undefined if the object lacks a field of the primary key. */
export function keyOfObject(object: Row, { primaryKey }: RowForm): unknown {
  const key = primaryKey.map((name) => getOwn(object, name));
  if (key.includes(undefined)) return undefined;
  return key.length === 1 ? key[0] : key;
}

function rowsUnderKey(object: Row, form: RowForm, find: FindRows): readonly Row[] {
  const key = keyOfObject(object, form);
  if (key === undefined) return [];
  try {
    return find(form.table, key).filter((row) => row !== undefined);
  } catch {
    // The object has no valid key, or the table is a projection that is not built yet.
    return [];
  }
}

/** True for what the `with` of a query adds to a row. */
function mayBeRelated(value: unknown): boolean {
  return value === null || Array.isArray(value) || isPlainObject(value);
}
