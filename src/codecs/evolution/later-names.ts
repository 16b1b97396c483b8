// A log can lack the release that has renamed a field, and the history does not say whether that release came before
// or after a step. So a step gets the field under one name: the oldest that it uses, or else the stored one. It uses a
// name that it reads from its argument, or if its result changes when the field has an unused name instead.
//
// The step's source text is not searched. Both names at once would change what deployed steps return:
// `({ price, ...rest }) => rest` would keep the value, and `row.cost ?? row.price * 100` would not convert it.

import type { Row } from '../definitions/index-definition.js';
import { findNamed, nameOfId, numberedId, type Identity } from '../schema-history/schema-history.js';
import { equalPlain } from '../values/equality.js';
import { getOwn, isPlainObject, setOwn } from '../values/plain-data.js';
import { hideField } from './hide-field.js';

/** A property of an object in a row, whose field has since been renamed with `aliases`. */
interface Renamed {
  readonly object: Record<string, unknown>;
  readonly name: string;
  readonly field: Identity;
  readonly laterNames: readonly string[];
}

/** The names to give to some of the renamed fields. */
type Names = ReadonlyMap<Identity, readonly string[]>;

const UNUSED = numberedId('a', 1);
const OTHER_UNUSED = numberedId('z', 1);
const THREW = Symbol('threw');

/** False if no field has had another name, so that no row needs to be searched for one. */
export function hasRenames(fields: readonly Identity[] = []): boolean {
  return fields.some((field) => field.ids.length > 1 || hasRenames(field.fields));
}

/** @param copy returns another copy of `row`, since a step may mutate its argument */
export function runWithLaterNames(step: (row: Row) => Row, row: Row, table: Identity, copy: () => Row): Row {
  const renamed = renamedIn(row, table.fields);
  const all: Names = new Map(renamed.map(({ field, name, laterNames }) => [field, [name, ...laterNames]]));
  const resultWith = (names: Names): unknown => {
    try {
      return step(withNames(copy(), table, names));
    } catch {
      return THREW;
    }
  };
  // While one field is tried, the step must find the others. They have all their names, unless it rejects extra ones.
  const others = all.size > 1 && resultWith(all) !== THREW ? all : [];
  const chosen = new Map<Identity, readonly string[]>();
  for (const [field, names] of all) {
    const resultUnder = (name: string): unknown => resultWith(new Map([...others, ...chosen, [field, [name]]]));
    const name = oldestThatMatters(names, resultUnder);
    if (name !== undefined && name !== names[0] && !readsStoredName(step, copy(), table, field))
      chosen.set(field, [name]);
  }
  return step(chosen.size === 0 ? row : withNames(row, table, chosen));
}

/** The result does not show every read: `row.price > 5` is false for a low price, as for a missing one. */
function readsStoredName(step: (row: Row) => Row, row: Row, table: Identity, field: Identity): boolean {
  let isRead = false;
  for (const { object, name } of renamedIn(row, table.fields).filter((one) => one.field === field))
    hideField(object, name, () => (isRead = true));
  try {
    step(row);
  } catch {
    // The step may need the later name.
  }
  return isRead;
}

function oldestThatMatters(names: readonly string[], resultUnder: (name: string) => unknown): string | undefined {
  const neutral = resultUnder(UNUSED);
  return names.find((name) => {
    const result = resultUnder(name);
    return differs(name, result, neutral, neutral) && differs(name, result, neutral, resultUnder(OTHER_UNUSED));
  });
}

/**
 * Compares the result for a name with the neutral one. The step may pass the field on, under whatever name it has.
 *
 * @param control another neutral result. Parts in which the two differ do not count, such as the row as JSON text.
 */
function differs(name: string, result: unknown, neutral: unknown, control: unknown): boolean {
  if (Array.isArray(result) && Array.isArray(neutral) && Array.isArray(control))
    return result.length !== neutral.length || result.some((item, i) => differs(name, item, neutral[i], control[i]));
  if (!isPlainObject(result) || !isPlainObject(neutral) || !isPlainObject(control))
    return !equalPlain(result, neutral) && equalPlain(neutral, control);
  const isPassedOn = Object.hasOwn(neutral, UNUSED);
  if (isPassedOn && (Object.hasOwn(neutral, name) || !Object.hasOwn(result, name))) return true;
  const keys = Object.keys({ ...result, ...neutral }).filter((key) => !isPassedOn || (key !== name && key !== UNUSED));
  return keys.some((key) => differs(name, getOwn(result, key), getOwn(neutral, key), getOwn(control, key)));
}

/** Changes the row in place, and returns it. */
function withNames(row: Row, table: Identity, names: Names): Row {
  for (const { object, name, field } of renamedIn(row, table.fields)) {
    if (!names.has(field)) continue;
    const value = object[name];
    Reflect.deleteProperty(object, name);
    for (const one of names.get(field)!) setOwn(object, one, value);
  }
  return row;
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
    const laterNames = names
      .slice(names.indexOf(name) + 1)
      .filter((later) => findNamed(fields, later) === field && !Object.hasOwn(value, later));
    const inner = renamedIn(item, field.fields);
    return laterNames.length === 0 ? inner : [{ object: value, name, field, laterNames }, ...inner];
  });
}
