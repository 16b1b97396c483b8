import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import { FieldNode } from '../schema-history/field-node.js';
import { findIdentity, nameOfId, type SchemaHistory } from '../schema-history/schema-history.js';
import { cloneData, getOwn } from '../values/plain-data.js';
import { fromIds, type ConvertedRow } from './from-ids.js';
import { isUnchanged } from './is-unchanged.js';
import { resultToIds } from './step-result.js';
import { toIds } from './to-ids.js';
import { isOmitted, objectAt } from './unknown-values.js';

/** The argument of a migration step, plus the unknown values that are carried over to its result. */
export interface StepInput extends ConvertedRow {
  /** Fields that were added for the step to read. It may pass them on, but they are no part of its result. */
  readonly extras?: readonly string[];
}

export function asStored({ row, unknown }: ConvertedRow): StepInput {
  return { row: cloneData(row), unknown };
}

/**
 * Returns a function that converts a row to what a `migrate` step expects: the newest definition of the same version.
 *
 * @param isStored false for the result of a step, which can have the fields of any definition of its version
 */
export function stepInput(
  history: SchemaHistory,
  source: ResolvedDefinition,
  isStored: boolean,
): (stored: ConvertedRow) => StepInput {
  const { identity, version } = source;
  const versions = identity?.versions ?? [];
  const found = versions.find((one) => one.version === version);
  const last = found === undefined ? source : new ResolvedDefinition({ ...found, identity, release: Infinity });
  // Apply only drops that precede the step's release, because the step may read a field that is dropped from then on.
  const [next] = versions.filter((one) => one.version > version).sort((a, b) => a.since - b.since);
  const first = isStored ? toIds(source) : resultToIds(source);
  const second = fromIds(last, { dropsBefore: next?.since ?? Infinity, isLenient: true, writtenBy: source.usedBy });
  const isAsShown = isStored && isUnchanged(source, last) && !last.hasFieldHistory;
  // The step may have been written for a version of memoir that gave it all stored fields.
  const isOlderThanRecord = history.releases.slice(0, next?.since).every(({ isInferred }) => isInferred);
  const others = isOlderThanRecord ? [...source.root.fields.keys()].filter((name) => !last.root.fields.has(name)) : [];
  const result = next?.version === version + 1 ? FieldNode.ofRow(next.row) : undefined;
  const extras = others.filter((name) => result?.fields.has(name) === false);
  const formerIds = formerIdsOf(source, last);
  return (stored) => {
    if (isAsShown && stored.unknown.length === 0) return asStored(stored);
    const input = second(first(stored.row, stored.unknown));
    addOtherNames(input, formerIds, last);
    for (const name of others)
      if (Object.hasOwn(input.row, name)) Object.defineProperty(input.row, name, { enumerable: true });
    return { ...input, extras };
  };
}

/** For each field, the ids of its former names that the definition does not use. */
type FormerIds = ReadonlyMap<string, readonly string[]>;

function formerIdsOf(source: ResolvedDefinition, last: ResolvedDefinition): FormerIds {
  const byField = new Map<string, readonly string[]>();
  for (const [name, node] of last.root.fields) {
    const ids = last.idsAt(node);
    // Leave out names from later renames, which must not change the step's result.
    const known = ids.filter((id, i) => i > ids.indexOf(last.idAt(node)) || source.root.fields.has(id));
    const former = known.filter((id) => !last.root.fields.has(nameOfId(id)));
    if (former.length > 0) byField.set(name, former);
  }
  return byField;
}

/** Lets a step read former names and removed fields. They are not enumerable, so that a spread leaves them out. */
function addOtherNames({ row, unknown }: ConvertedRow, formerIds: FormerIds, last: ResolvedDefinition): void {
  const add = (object: object | undefined, ids: readonly string[], value: unknown): void => {
    for (const name of ids.map(nameOfId)) {
      if (object === undefined || Object.hasOwn(object, name) || value === undefined || isOmitted(value)) continue;
      if (object === row && last.root.fields.has(name)) continue;
      Object.defineProperty(object, name, { value, writable: true, configurable: true });
    }
  };
  for (const [name, ids] of formerIds) add(row, ids, getOwn(row, name));
  for (const { path, id, value } of unknown) {
    const identity = path.length === 0 ? findIdentity(last.identity?.fields, id) : undefined;
    add(objectAt(row, path), identity?.ids ?? [id], cloneData(value));
  }
}
