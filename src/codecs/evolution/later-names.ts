// A log that has skipped the release with a rename learns of it only together with a later step, which expects the new
// name. The history is the same if one release has both. Then the step expects the old name, and can rely on the new
// one being absent. So the step is tried first: it gets the new name of a field unless it reads the old one.

import type { Row } from '../definitions/index-definition.js';
import { findNamed, nameOfId, type Identity } from '../schema-history/schema-history.js';
import { isPlainObject } from '../values/plain-data.js';

/** A value under a name that aliases have replaced since. */
interface Renamed {
  readonly object: Record<string, unknown>;
  readonly name: string;
  readonly field: Identity;
  readonly laterNames: readonly string[];
}

/**
 * Adds the later names of fields to the argument of a step. They are not enumerable until the step assigns to them.
 *
 * @param copy returns an equal argument, on which `step` is tried
 */
export function addLaterNames(row: Row, table: Identity, copy: () => Row, step: (row: Row) => unknown): void {
  const all = renamedIn(row, table.fields);
  if (all.length === 0) return;
  const readByOldName = fieldsReadBy(step, copy(), table);
  for (const { object, name, field, laterNames } of all) {
    if (readByOldName.has(field)) continue;
    const value = object[name];
    for (const later of laterNames) hide(object, later, () => value);
  }
}

function fieldsReadBy(step: (row: Row) => unknown, row: Row, table: Identity): ReadonlySet<Identity> {
  const read = new Set<Identity>();
  for (const { object, name, field } of renamedIn(row, table.fields)) {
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
    // It may lack a later name.
  }
  return read;
}

function hide(object: object, name: string, get: () => unknown): void {
  const set = (value: unknown): void =>
    void Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
  Object.defineProperty(object, name, { get, set, enumerable: false, configurable: true });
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
    const isFree = (later: string): boolean => !Object.hasOwn(value, later) && findNamed(fields, later) === field;
    const laterNames = names.slice(names.indexOf(name) + 1).filter(isFree);
    const inner = renamedIn(item, field.fields);
    return laterNames.length === 0 ? inner : [{ object: value, name, field, laterNames }, ...inner];
  });
}
