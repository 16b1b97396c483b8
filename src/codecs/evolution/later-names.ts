// Decides whether a migration step sees a renamed field under its old or its new name. The history cannot tell two
// cases apart. If the log skipped the release with the rename, a later release's step expects the new name. If one
// release has both the rename and the step, the step expects only the old name. So the step gets a trial run first, and
// then receives the new name unless it read the old one.

import type { Row } from '../definitions/index-definition.js';
import { findNamed, nameOfId, type Identity } from '../schema-history/schema-history.js';
import { isPlainObject } from '../values/plain-data.js';
import { mentions } from './source-reads.js';

/** A property of a stored object whose field has since been renamed with `aliases`. */
interface Renamed {
  readonly object: Record<string, unknown>;
  readonly name: string;
  readonly field: Identity;
  readonly laterNames: readonly string[];
}

/** A migration step. */
interface Step {
  readonly run: (row: Row) => Row;
  /** True if the field's new name must be enumerable, so that the step's copies of the row include it. */
  readonly expectsLaterName: (name: string, later: string) => boolean;
}

/** True if a step's source mentions the new name but not the old one, which it might read from a copy of the row. */
export function textExpectsLaterName(text: string, name: string, later: string): boolean {
  return mentions(text, later) && !mentions(text, name);
}

/** False if no field has had another name, so that no row needs to be searched for one. */
export function hasRenames(fields: readonly Identity[] = []): boolean {
  return fields.some((field) => field.ids.length > 1 || hasRenames(field.fields));
}

/**
 * Runs a step after adding the new names of renamed fields to the row. Only names that the step expects are enumerable.
 *
 * @param copy returns a copy of `row` for the trial run
 */
export function runWithLaterNames({ run, expectsLaterName }: Step, row: Row, table: Identity, copy: () => Row): Row {
  const all = lackingLaterNames(row, table);
  if (all.length === 0) return run(row);
  const readByOldName = fieldsReadBy(run, copy(), table);
  const replaced = new Map<Identity, string>();
  for (const { object, name, field, laterNames } of all) {
    if (readByOldName.has(field)) continue;
    const value = object[name];
    for (const later of laterNames) {
      hide(object, later, () => value);
      if (!expectsLaterName(name, later)) continue;
      object[later] = value;
      replaced.set(field, name);
    }
  }
  const result = run(row);
  // Remove old names from the result. They would restore a value that the step deleted under the new name.
  if (replaced.size > 0)
    for (const { object, name, field } of renamedIn(result, table.fields))
      if (replaced.get(field) === name) Reflect.deleteProperty(object, name);
  return result;
}

function fieldsReadBy(step: (row: Row) => unknown, row: Row, table: Identity): ReadonlySet<Identity> {
  const read = new Set<Identity>();
  for (const { object, name, field } of lackingLaterNames(row, table)) {
    const value = object[name];
    // Record reads with a non-enumerable getter, so that a spread does not count as a read.
    hide(object, name, () => {
      read.add(field);
      return value;
    });
  }
  try {
    step(row);
  } catch {
    // The trial run may fail because its row lacks a later name.
  }
  return read;
}

function hide(object: object, name: string, get: () => unknown): void {
  const set = (value: unknown): void =>
    void Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  Object.defineProperty(object, name, { get, set, enumerable: false, configurable: true });
}

function lackingLaterNames(row: Row, table: Identity): readonly Renamed[] {
  return renamedIn(row, table.fields).flatMap((one) => {
    const laterNames = one.laterNames.filter((later) => !Object.hasOwn(one.object, later));
    return laterNames.length === 0 ? [] : { ...one, laterNames };
  });
}

function renamedIn(value: unknown, fields: readonly Identity[] | undefined): readonly Renamed[] {
  if (fields === undefined) return [];
  if (Array.isArray(value)) return value.flatMap((item) => renamedIn(item, fields));
  if (!isPlainObject(value)) return [];
  return Object.entries(value).flatMap(([name, item]) => {
    const field = findNamed(fields, name);
    // Without a field of this name, the object is a map.
    if (field === undefined) return renamedIn(item, fields);
    const names = field.ids.map(nameOfId);
    const laterNames = names.slice(names.indexOf(name) + 1).filter((later) => findNamed(fields, later) === field);
    const inner = renamedIn(item, field.fields);
    return laterNames.length === 0 ? inner : [{ object: value, name, field, laterNames }, ...inner];
  });
}
