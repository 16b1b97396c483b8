// A log that has skipped the release with a rename learns of it only together with a later step, which expects the new
// name. The history is the same if one release has both. Then the step expects the old name, and can rely on the new
// one being absent. So the step is tried first: it gets the new name of a field unless it reads the old one.

import type { Row } from '../definitions/index-definition.js';
import { findNamed, nameOfId, type Identity } from '../schema-history/schema-history.js';
import { isPlainObject } from '../values/plain-data.js';
import { mentions } from './source-reads.js';

/** A value under a name that aliases have replaced since. */
interface Renamed {
  readonly object: Record<string, unknown>;
  readonly name: string;
  readonly field: Identity;
  readonly laterNames: readonly string[];
}

/** A migration step. */
interface Step {
  readonly run: (row: Row) => Row;
  /** True if a copy of its row is to have the later name of a field. */
  readonly expectsLaterName: (name: string, later: string) => boolean;
}

/** Only if the source text lacks the old name, since a step that copies its row may read that from the copy. */
export function textExpectsLaterName(text: string, name: string, later: string): boolean {
  return mentions(text, later) && !mentions(text, name);
}

/** False if no field has had another name, so that no row needs to be searched for one. */
export function hasRenames(fields: readonly Identity[] = []): boolean {
  return fields.some((field) => field.ids.length > 1 || hasRenames(field.fields));
}

/**
 * Runs a step on a row that also has the later names of its fields. Only those that it expects are enumerable.
 *
 * @param copy returns an equal argument, on which the step is tried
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
  // The old name would bring back a value that the step has deleted.
  if (replaced.size > 0)
    for (const { object, name, field } of renamedIn(result, table.fields))
      if (replaced.get(field) === name) Reflect.deleteProperty(object, name);
  return result;
}

function fieldsReadBy(step: (row: Row) => unknown, row: Row, table: Identity): ReadonlySet<Identity> {
  const read = new Set<Identity>();
  for (const { object, name, field } of lackingLaterNames(row, table)) {
    const value = object[name];
    // A spread does not count as a read.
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
