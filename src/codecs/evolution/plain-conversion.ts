// Applies aliases and defaults inside plain data, such as the items of a `nonEmptyArray`. No schema lists their fields,
// so the order of the releases tells which names a reader expects.

import type { PlainNote } from '../schema-history/schema-history.js';
import { mayHold } from '../shapes/plain-shapes.js';
import type { Shape } from '../shapes/shape.js';
import { cloneData, getOwn, isPlainObject, setOwn } from '../values/plain-data.js';
import { plainFromJson } from '../values/plain-json.js';

/** The indexes of the two releases in the history. */
interface ReleasePair {
  readonly writer: number;
  readonly reader: number;
}

export function plainConverter(shape: Shape, notes: readonly PlainNote[], releases: ReleasePair) {
  const convert = (value: unknown, { writer, reader }: ReleasePair): unknown => {
    const copy = cloneData(value);
    for (const note of notes) {
      // A writer that knew of a default has omitted the field on purpose.
      if (note.since <= reader && (note.alias !== undefined || note.since > writer)) apply(copy, note);
    }
    for (const note of notes.toReversed()) if (note.since > reader) revert(copy, note);
    return copy;
  };
  // A patch of a rolled-back release comes later in the history, but lacks the newer notes. It may be the writer or the
  // reader, so if the codec refuses the result, the names of the earlier releases are tried, with all their defaults.
  const readers = [releases.reader, ...new Set(notes.map(({ since }) => since - 1).toReversed())];
  return (value: unknown): unknown => {
    const expected = convert(value, releases);
    if (mayHold(shape, expected)) return expected;
    const others = readers.values().map((reader) => convert(value, { writer: -1, reader }));
    return others.find((other) => mayHold(shape, other)) ?? expected;
  };
}

function apply(data: unknown, { path, alias, value }: PlainNote): void {
  forEachOwner(data, path.split('.'), (object, name) => {
    if (alias !== undefined) rename(object, alias, name);
    else if (getOwn(object, name) === undefined) setOwn(object, name, plainFromJson(JSON.parse(value!)));
  });
}

function revert(data: unknown, { path, alias }: PlainNote): void {
  if (alias !== undefined) forEachOwner(data, path.split('.'), (object, name) => rename(object, name, alias));
}

function rename(object: Record<string, unknown>, from: string, to: string): void {
  if (getOwn(object, from) === undefined || getOwn(object, to) !== undefined) return;
  setOwn(object, to, object[from]);
  Reflect.deleteProperty(object, from);
}

type Visit = (owner: Record<string, unknown>, name: string) => void;

/** Visits the objects that can have the last field of a path. A path omits lists, and may omit an Option's `value`. */
function forEachOwner(data: unknown, path: readonly string[], visit: Visit): void {
  if (Array.isArray(data)) for (const item of data) forEachOwner(item, path, visit);
  if (!isPlainObject(data) || data['_tag'] === 'None') return;
  if (data['_tag'] === 'Some' && 'value' in data && path[0] !== 'value') forEachOwner(data['value'], path, visit);
  else if (path.length === 1) visit(data, path[0]!);
  else forEachOwner(getOwn(data, path[0]!), path.slice(1), visit);
}
