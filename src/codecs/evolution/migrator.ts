import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import { PlacedDefinition } from '../history/placed-definition.js';
import { findIdentity, nameOfId, type RecordedVersion, type RootIdentity } from '../history/schema-history.js';
import { cloneData, getOwn, isPlainObject } from '../values/plain-data.js';
import { TraversalLimits } from '../values/traversal-limits.js';
import type { CurrentRowSchema } from './current-schema.js';
import { fromIds, type ConvertedRow } from './from-ids.js';
import type { EventOrigin, MigrationStep } from './migration-steps.js';
import { toIds } from './to-ids.js';
import { isOmitted, moveValues, objectAt, type UnknownValue } from './unknown-values.js';
import { isUnchanged } from './is-unchanged.js';

type Migrate = (row: Row, unknown: readonly UnknownValue[], origin?: EventOrigin) => ConvertedRow;

/**
 * Runs the migration steps from the version of stored rows to the current one. Each step gets a row as the last
 * definition of the version before it shows it. What that one lacks is kept through the step.
 *
 * @param predatesHistory true for data from before the log had a history. Their steps may expect them as they are
 *   stored, so a step that fails gets them that way.
 */
export function migrator(
  writer: PlacedDefinition,
  reader: PlacedDefinition,
  now: CurrentRowSchema,
  predatesHistory: boolean,
): Migrate {
  const { identity } = reader;
  const steps = now.upcasts.slice(writer.version - 1).map((step, i) => {
    const version = writer.version + i;
    const source = i === 0 ? writer : resultOf(identity, version);
    return { run: guarded(step, `${now.name} to version ${version + 1}`), input: inputOf(identity, version, source) };
  });
  const finish = finisher(resultOf(identity, now.version)!, reader, now);
  const migrate = (stored: ConvertedRow, origin: EventOrigin | undefined, isAsStored: boolean): ConvertedRow => {
    let { row, unknown } = stored;
    for (const { run, input } of steps) {
      const given = isAsStored ? { row: cloneData(row), unknown } : input({ row, unknown });
      // The step may change its argument.
      const before = given.unknown.length === 0 ? undefined : cloneData(given.row);
      row = run(given.row, origin);
      unknown = moveValues(given.unknown, { before, after: row, mayLose: true, isStep: true });
    }
    return finish({ row, unknown });
  };
  return (row, unknown, origin) => {
    try {
      return migrate({ row, unknown }, origin, false);
    } catch (error) {
      if (!predatesHistory) throw error;
      return migrate({ row, unknown }, origin, true);
    }
  };
}

function recorded(identity: RootIdentity | undefined, version: number): RecordedVersion | undefined {
  return identity?.versions.find((one) => one.version === version);
}

/** What the step to a version returns; undefined if no release with this version has opened the log. */
function resultOf(identity: RootIdentity | undefined, version: number): PlacedDefinition | undefined {
  const found = recorded(identity, version);
  return found && new PlacedDefinition({ ...found, identity, ids: found.resultIds, release: found.since });
}

/** Returns a function that makes the argument of the step after a version. */
function inputOf(
  identity: RootIdentity | undefined,
  version: number,
  source: PlacedDefinition | undefined,
): (stored: ConvertedRow) => ConvertedRow {
  if (source === undefined) return (stored) => stored;
  const found = recorded(identity, version);
  const last = found === undefined ? source : new PlacedDefinition({ ...found, identity, release: Infinity });
  // A release can move a field by a step and drop it. Later drops must not change what the step has computed.
  const later = identity?.versions.filter((one) => one.version > version).map(({ since }) => since) ?? [];
  const [first, second] = [toIds(source), fromIds(last, { dropsBefore: Math.min(...later), isLenient: true })];
  const isAsShown = isUnchanged(source, last) && !last.hasFieldHistory;
  return ({ row, unknown }) => {
    if (isAsShown && unknown.length === 0) return { row: cloneData(row), unknown };
    const input = second(first(row, unknown));
    addOtherNames(input, last);
    return input;
  };
}

/** Lets a step read former names and removed fields. They are not enumerable, so that a spread leaves them out. */
function addOtherNames({ row, unknown }: ConvertedRow, definition: PlacedDefinition): void {
  const add = (object: object | undefined, ids: readonly string[], value: unknown): void => {
    for (const name of ids.map(nameOfId)) {
      if (object === undefined || Object.hasOwn(object, name) || value === undefined || isOmitted(value)) continue;
      if (object === row && definition.root.fields.has(name)) continue;
      Object.defineProperty(object, name, { value, writable: true, configurable: true });
    }
  };
  for (const [name, position] of definition.root.fields) add(row, definition.idsAt(position), getOwn(row, name));
  for (const { path, id, value } of unknown) {
    const identity = path.length === 0 ? findIdentity(definition.identity?.fields, id) : undefined;
    add(objectAt(row, path), identity?.ids ?? [id], cloneData(value));
  }
}

/** Returns a function that converts the result of the last step, and checks it. */
function finisher(result: PlacedDefinition, reader: PlacedDefinition, { name, normalize }: CurrentRowSchema) {
  const first = toIds(result);
  const isOnlyDefinition = result.release === reader.identity?.definitions.at(-1)?.[1];
  const isAsDefined = isOnlyDefinition && isUnchanged(result, reader) && !reader.hasFieldHistory;
  const [strict, keeping] = [fromIds(reader, { refusesForeignFields: true }), fromIds(reader)];
  return ({ row, unknown }: ConvertedRow): ConvertedRow => {
    try {
      // Without the other names that the argument of the step had, which it may have returned.
      const own = isPlainObject(row) ? { ...row } : row;
      const checked = isAsDefined ? { row: own, unknown: [] } : strict(first(own, []));
      const converted = unknown.length === 0 ? checked : keeping(first(own, unknown));
      const normal = normalize(converted.row, new TraversalLimits('SchemaIncompatible')) as Row;
      return { row: normal, unknown: converted.unknown };
    } catch (error) {
      throw incompatible(`\`migrate\` returned an invalid row of ${name}, ${show(row)}`, error);
    }
  };
}

function guarded(step: MigrationStep, what: string): (row: Row, origin: EventOrigin | undefined) => Row {
  return (row, origin) => {
    try {
      return (origin === undefined ? step(row) : step(row, { at: origin.at, meta: cloneData(origin.meta) })) as Row;
    } catch (error) {
      throw incompatible(`the migration step of ${what} threw for ${show(row)}`, error);
    }
  };
}

function incompatible(what: string, cause: unknown): MemoirError {
  const says = cause instanceof ValueError ? `${cause.path.join('.')} ${cause.message}` : messageOf(cause);
  const reason = `${what}: ${says}`;
  return new MemoirError('SchemaIncompatible', reason, { reasons: [reason], cause });
}
