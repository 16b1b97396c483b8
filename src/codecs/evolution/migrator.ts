import { messageOf } from '../../platform/error-message.js';
import { MemoirError, showOutline } from '../../platform/errors.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import { findNamed, type Identity, type RootIdentity } from '../schema-history/schema-history.js';
import { cloneData, isPlainObject } from '../values/plain-data.js';
import { ownTexts } from '../values/own-text.js';
import { TraversalLimits } from '../values/traversal-limits.js';
import type { CurrentRowSchema, StepWatch } from './current-schema.js';
import { fromIds, type ConvertedRow } from './from-ids.js';
import { hasRenames, runWithLaterNames } from './later-names.js';
import type { EventOrigin, MigrationStep } from './migration-steps.js';
import type { SchemaMapping } from './schema-mapping.js';
import { asStored, stepInput } from './step-input.js';
import { resultToIds } from './step-result.js';
import { moveValues, type UnknownValue } from './unknown-values.js';
import { isUnchanged } from './is-unchanged.js';

type Migrate = (row: Row, unknown: readonly UnknownValue[], origin?: EventOrigin) => ConvertedRow;

/**
 * Runs the migration steps from the stored version to the current one. The step to version n gets the row converted to
 * the last definition of version n − 1. Values that this definition lacks are carried over to the step's result.
 *
 * A bare state machine has no schema history, so its steps get rows as they are stored. That is also the fallback if a
 * step fails on data that predate the log's schema history.
 */
export function migrator(mapping: SchemaMapping, writer: ResolvedDefinition, now: CurrentRowSchema): Migrate {
  const reader = mapping.asDefined(now);
  const { identity, hasFieldHistory } = reader;
  const hasLaterNames = hasFieldHistory && hasRenames(identity?.fields);
  const steps = now.upcasts.slice(writer.version - 1).map((step, i) => {
    const version = writer.version + i;
    const source = i === 0 ? writer : resultOf(identity, version);
    const input = source === undefined ? asStored : stepInput(mapping.history, source, i === 0);
    const run = guarded(step, now, version + 1, mapping.current.purityWatch);
    return { run, input };
  });
  const finish = finisher(resultOf(identity, now.version)!, reader, now);
  const migrate = (stored: ConvertedRow, origin: EventOrigin | undefined, isAsStored: boolean): ConvertedRow => {
    let { row, unknown } = stored;
    for (const { run, input } of steps) {
      const given = (isAsStored ? asStored : input)({ row, unknown });
      // Copy the row first, because the step may mutate its argument.
      const before = given.unknown.length === 0 ? undefined : cloneData(given.row);
      const copy = (): Row => input({ row, unknown }).row;
      const step = (one: Row): Row => run(one, origin);
      const hasNames = hasLaterNames && !isAsStored;
      const result = hasNames ? runWithLaterNames(step, given.row, identity!, copy) : step(given.row);
      row = without(result, given.extras);
      unknown = moveValues(given.unknown, { before, after: row, mayLose: true, isStep: true });
    }
    return finish({ row, unknown });
  };
  const { releases } = mapping.current;
  if (releases === undefined) return (row, unknown, origin) => migrate({ row, unknown }, origin, true);
  return (row, unknown, origin) => {
    try {
      return migrate({ row, unknown }, origin, false);
    } catch (error) {
      if (mapping.written.record !== undefined) throw error;
      return migrate({ row, unknown }, origin, true);
    }
  };
}

function without(row: Row, names: readonly string[] = []): Row {
  if (names.length === 0 || !isPlainObject(row)) return row;
  return Object.fromEntries(Object.entries(row).filter(([name]) => !names.includes(name)));
}

/** The definition that the step to `version` produces; undefined if no release with that version opened the log. */
function resultOf(identity: RootIdentity | undefined, version: number): ResolvedDefinition | undefined {
  const found = identity?.versions.find((one) => one.version === version);
  return found && new ResolvedDefinition({ ...found, identity, ids: found.resultIds, release: found.since });
}

/** Returns a function that converts the result of the last step, and checks it. */
function finisher(result: ResolvedDefinition, reader: ResolvedDefinition, now: CurrentRowSchema) {
  const { name, normalize } = now;
  const first = resultToIds(result, reader);
  const isOnlyDefinition = result.release === reader.identity?.definitions.at(-1)?.[1];
  const hasDrops = (fields: Identity['fields'] = []): boolean =>
    fields.some((field) => field.dropped !== undefined || hasDrops(field.fields));
  const isAsDefined =
    isOnlyDefinition && isUnchanged(result, reader) && !reader.hasFieldHistory && !hasDrops(reader.identity.fields);
  const strict = fromIds(reader, { refusesForeignFields: true, writtenBy: result.usedBy });
  const keeping = fromIds(reader, { writtenBy: result.usedBy });
  return ({ row, unknown }: ConvertedRow): ConvertedRow => {
    try {
      // The step may return its argument, so copy it to strip the non-enumerable alternative field names.
      const own = isPlainObject(row) ? { ...row } : row;
      const checked = isAsDefined ? { row: own, unknown: [] } : strict(first(own, []));
      const converted = unknown.length === 0 ? checked : keeping(first(own, unknown));
      const normal = normalize(converted.row, new TraversalLimits('SchemaIncompatible')) as Row;
      ownTexts(normal, row);
      return { row: normal, unknown: converted.unknown };
    } catch (error) {
      throw incompatible(
        `\`migrate\` returned an invalid row of ${name}, ${showRow(row, now)}`,
        error,
        adviceOn(error, reader),
      );
    }
  };
}

/** Returns advice for the error that a step's result has a stored field that the current version does not define. */
function adviceOn(error: unknown, { identity, version }: ResolvedDefinition): string {
  const names = error instanceof ValueError ? error.path.filter((step) => !/^\d+$/.test(String(step))) : [];
  let field: Identity | undefined = identity;
  for (const name of names) field = findNamed(field?.fields ?? [], String(name));
  if (field === undefined || field.version >= version) return '';
  return (
    `. The log has values of ${field.name}, which are lost if the step leaves it out. To keep them, define it, give ` +
    "it in the `aliases` of its new name, or list it in `retired` in a release before the step's. To delete them, " +
    'name it in `drop`'
  );
}

/** Describes a row by its key, or else in outline, to keep its data out of logged error messages. */
function showRow(row: unknown, { primaryKey = [] }: CurrentRowSchema & { primaryKey?: readonly string[] }): string {
  const key = primaryKey.map((name): unknown => Reflect.get(Object(row), name));
  return key.length === 0 || key.includes(undefined) ? showOutline(row) : `the row ${key.map(showOutline).join(', ')}`;
}

function guarded(step: MigrationStep, now: CurrentRowSchema, version: number, watch: StepWatch | undefined) {
  const run = (row: Row, origin: EventOrigin | undefined): Row => {
    try {
      // `step.length` ignores a second parameter with a default value, so such a step is not passed the origin.
      if (origin === undefined || step.length === 1) return step(row) as Row;
      return step(row, { at: origin.at, meta: cloneData(origin.meta) }) as Row;
    } catch (error) {
      throw incompatible(
        `the migration step of ${now.name} to version ${version} threw for ${showRow(row, now)}`,
        error,
      );
    }
  };
  if (watch === undefined) return run;
  return (row: Row, origin: EventOrigin | undefined): Row => watch.runStep(now, version, () => run(row, origin));
}

function incompatible(what: string, cause: unknown, advice = ''): MemoirError {
  const says = cause instanceof ValueError ? `${cause.path.join('.')} ${cause.message}` : messageOf(cause);
  const reason = `${what}: ${says}`;
  return new MemoirError('SchemaIncompatible', reason + advice, { reasons: [reason], cause });
}
