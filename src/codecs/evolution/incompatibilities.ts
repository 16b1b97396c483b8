import { errorWithHint } from '../../platform/hints.js';
import type { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { FieldNode } from '../schema-history/field-node.js';
import type { Releases } from '../schema-history/releases.js';
import type { RowSchema, TableSchema } from '../schema/store-schema.js';
import type { CurrentRowSchema, CurrentTableSchema } from './current-schema.js';
import { SchemaMapping } from './schema-mapping.js';
import {
  fieldIncompatibilities,
  shapeIncompatibilities,
  type FieldMatcher,
  type Incompatibility,
} from './schema-resolution.js';
import { hasUnknownField } from './unknown-fields.js';
import { defaultSource } from '../standard-schema/schema-defaults.js';
import type { StandardSchema } from '../standard-schema/standard-schema.js';
import { equalPlain } from '../values/equality.js';

type IsIgnored = (table: TableSchema) => boolean;

const PLAIN_HINT =
  '"plain" means that the values were stored without a shape. If they fit the new type, as when you add ' +
  '`withShape`, a `migrate` step that returns its argument suffices';

/** Lists why data of the stored schema cannot be read under the current one. Empty if they may be readable. */
export function schemaIncompatibilities(mapping: SchemaMapping, isIgnored?: IsIgnored): readonly string[] {
  return allFaults(mapping, isIgnored).map(({ reason }) => reason);
}

function allFaults(mapping: SchemaMapping, isIgnored?: IsIgnored): readonly Incompatibility[] {
  const { tables, events = [] } = mapping.written;
  const inTables = tables.flatMap((table) =>
    isIgnored?.(table) === true ? [] : prefixed(table.name, faultsOf(mapping, table)),
  );
  const inEvents = events.flatMap((event) => {
    const now = mapping.eventOf(event.name);
    return now === undefined ? [] : prefixed(`event ${event.name}`, rowFaults(mapping, event, now));
  });
  return [...inTables, ...inEvents];
}

function prefixed(owner: string, faults: readonly Incompatibility[]): readonly Incompatibility[] {
  return faults.map((fault) => ({ ...fault, reason: `${owner}: ${fault.reason}` }));
}

/** @param what names the stored data @throws `SchemaIncompatible` with all reasons */
export function checkReadable(mapping: SchemaMapping, what: string, isIgnored?: IsIgnored): void {
  const faults = allFaults(mapping, isIgnored);
  if (faults.length === 0) return;
  const reasons = faults.map(({ reason }) => reason);
  const { events = [] } = mapping.written;
  const tables = mapping.written.tables.filter((table) => isIgnored?.(table) !== true);
  const isTooOld =
    tables.some(({ name, version }) => version > (mapping.tableOf(name)?.version ?? Infinity)) ||
    events.some(({ name, version }) => version > (mapping.eventOf(name)?.version ?? Infinity));
  const message = isTooOld
    ? `this release is older than ${what}, and cannot read it: ${reasons.join('; ')}. Deploy a release with the ` +
      'newer `migrate` steps, or restore a backup from before them'
    : `${what} cannot be read under these definitions: ${reasons.join('; ')}. Change them, or use \`migrate\`. If ` +
      'the data are from a newer release, deploy that one again';
  const hint = !isTooOld && faults.some((fault) => fault.isAboutPlainData === true) ? PLAIN_HINT : undefined;
  throw errorWithHint('SchemaIncompatible', message, { reasons, ...(isTooOld && { reason: 'ReleaseTooOld' }) }, hint);
}

/** The stored tables that fail `checkReadable`. */
export function unreadableTables(mapping: SchemaMapping): readonly TableSchema[] {
  return mapping.written.tables.filter((table) => faultsOf(mapping, table).length > 0);
}

/** True if an unreadable table is refused only when one of its rows is read. */
export function mayBeEmpty(mapping: SchemaMapping, table: TableSchema): boolean {
  const { written, current } = mapping;
  return (
    current.releases?.ignoresEmptyTables(written) === true || isInherited(mapping, table, mapping.tableOf(table.name)!)
  );
}

function faultsOf(mapping: SchemaMapping, table: TableSchema): readonly Incompatibility[] {
  const now = mapping.tableOf(table.name);
  return now === undefined || now.isDerived === true ? [] : tableFaults(mapping, table, now);
}

/** True if a table of a projection was written with rows that its definition cannot read. */
export function isOutdated(mapping: SchemaMapping, written: TableSchema, now: CurrentTableSchema): boolean {
  return now.isDerived === true && tableFaults(mapping, written, now).length > 0;
}

/** True if data of the stored schema contain a table that is defined now. */
export function canReadTable(mapping: SchemaMapping, name: string): boolean {
  return mapping.written.tables.some((table) => {
    const now = mapping.tableOf(table.name);
    return now?.name === name && !isOutdated(mapping, table, now);
  });
}

/**
 * True if the writer of `later` could read a projection's table as `earlier` stores it. Both must have the table.
 *
 * @param earlier undefined for the current definition
 */
export function couldReadTable(earlier: SchemaMapping | undefined, later: SchemaMapping, name: string): boolean {
  const sideOf = (mapping: SchemaMapping) => {
    const schema = mapping.written.tables.find((table) => mapping.tableOf(table.name)?.name === name)!;
    return { schema, resolved: mapping.asWritten(schema) };
  };
  const to = sideOf(later);
  const now = later.tableOf(to.schema.name)!;
  const from = earlier === undefined ? { schema: now, resolved: later.asDefined(now) } : sideOf(earlier);
  if (from.schema.version !== to.schema.version) return from.schema.version < to.schema.version;
  return fits(from, to, equalPlain(from.resolved.ids, to.resolved.ids) ? undefined : fieldIncompatibilities);
}

function tableFaults(
  mapping: SchemaMapping,
  written: TableSchema,
  now: CurrentTableSchema,
): readonly Incompatibility[] {
  const faults = rowFaults(mapping, written, now);
  if (written.version !== now.version) return faults;
  const sides = { writer: mapping.asWritten(written), reader: mapping.asDefined(now) };
  if (isSameKey(sides, written.primaryKey, now.primaryKey)) return faults;
  return [
    { reason: `the primary key changed from (${written.primaryKey.join(', ')}) to (${now.primaryKey.join(', ')})` },
    ...faults,
  ];
}

function rowFaults(mapping: SchemaMapping, written: RowSchema, now: CurrentRowSchema): readonly Incompatibility[] {
  if (written.version > now.version) {
    const by = `version ${written.version} of the definition, which is newer than version ${now.version}`;
    return [{ reason: `was written by ${by}` }];
  }
  // The result of migration steps is checked row by row.
  if (written.version < now.version) return [];
  const writer = mapping.asWritten(written);
  const reader = mapping.asDefined(now);
  // Also check row by row if a later definition wrote the rows, if they have unknown fields, or if a name was reused. A
  // rollback to before a `drop` reuses the dropped name, and rows often have no value for it.
  const reusesName = [writer, reader].some(({ ids }) => Object.keys(ids).length > 0);
  const isCheckedByRow = writer.release >= reader.release || hasUnknownField(written.row) || reusesName;
  const isDerived = (now as CurrentTableSchema).isDerived === true;
  if (isCheckedByRow && !isDerived) return [];
  // Compare even equal shapes if a projection redefines a dropped field, because its old rows lack the value.
  const compare = isDerived && !equalPlain(writer.ids, reader.ids) ? fieldIncompatibilities : shapeIncompatibilities;
  const isOldActivation = mapping.current.releases !== undefined && releasesOf(mapping) === undefined;
  const sides = { writer, reader, schema: now.schema, keepsTags: isOldActivation };
  const all = typeFaults(sides, 'primaryKey' in now ? 'row' : 'data', compare);
  // Numbers that become integers are checked value by value.
  const faults = isDerived || isOldActivation ? all : all.filter(({ isNarrowing }) => isNarrowing !== true);
  if (faults.length === 0 || isDerived) return faults;
  // Type mismatches reject only a new definition. If the log has already accepted it, rows are checked one by one.
  const isAccepted = reader.release < (releasesOf(mapping)?.storedCount ?? -1);
  return isAccepted || isInherited(mapping, written, now) ? [] : faults;
}

/**
 * Returns the release history that relaxes the type checks. Undefined when an activation of memoir 0.13 or earlier
 * converts the current state, because that entry must keep its outcome.
 */
function releasesOf({ written, current: { releases } }: SchemaMapping): Releases | undefined {
  if (releases?.own.nodeRelease === undefined) return releases;
  const isPast = (written.record?.history.releases.length ?? Infinity) < releases.storedCount;
  return isPast ? releases : undefined;
}

/**
 * True if a mismatch is not new: `now` is compatible with a preceding release that did not fit the stored definition
 * either. This happens when a release is patched after a rollback.
 */
function isInherited(mapping: SchemaMapping, written: RowSchema, now: CurrentRowSchema): boolean {
  const stored = { schema: written, resolved: mapping.asWritten(written) };
  const patch = { schema: now, resolved: mapping.asDefined(now) };
  return (releasesOf(mapping)?.predecessors ?? []).some((predecessor) => {
    const before = SchemaMapping.of(predecessor, mapping.current);
    const schema = before.storedAs(now);
    if (schema?.version !== now.version || written.version !== now.version) return false;
    const base = { schema, resolved: before.asWritten(schema) };
    return fits(base, patch) && !fits(stored, base);
  });
}

interface Side {
  readonly schema: Partial<TableSchema>;
  readonly resolved: ResolvedDefinition;
}

function fits(from: Side, to: Side, compare?: typeof fieldIncompatibilities): boolean {
  const sides = { writer: from.resolved, reader: to.resolved };
  const hasSameKey = isSameKey(sides, from.schema.primaryKey ?? [], to.schema.primaryKey ?? []);
  return hasSameKey && typeFaults(sides, '', compare).length === 0;
}

interface Sides extends Readonly<Record<'writer' | 'reader', ResolvedDefinition>> {
  /** The reader's schema, whose defaults the messages name. */
  readonly schema?: StandardSchema | undefined;
  /** True if the tag of an event does not follow a rename of its type. */
  readonly keepsTags?: boolean;
}

/** True if a later definition of the same version has integers where the writer's has any numbers. */
export function narrowsNumbers(sides: Sides): boolean {
  const { writer, reader } = sides;
  if (writer.version !== reader.version || writer.release >= reader.release) return false;
  return typeFaults(sides, '').some(({ isNarrowing }) => isNarrowing);
}

/** Why values of the writer's types may not fit the reader's. @param what the first part of the paths */
export function typeFaults(
  sides: Sides,
  what: string,
  compare: typeof fieldIncompatibilities = shapeIncompatibilities,
): readonly Incompatibility[] {
  const { writer, reader } = sides;
  return compare(writer.row, reader.row, what, matcherAt(sides, writer.root, reader.root));
}

export function isSameKey({ writer, reader }: Sides, stored: readonly string[], own: readonly string[]): boolean {
  const isSameField = (name: string, i: number): boolean => {
    const node = writer.root.fields.get(stored[i]!);
    return node !== undefined && sourceIds(reader, reader.root.fields.get(name)!).includes(writer.idAt(node));
  };
  return stored.length === own.length && own.every(isSameField);
}

/** Matches fields by their identities. */
function matcherAt(sides: Sides, outer: FieldNode, own: FieldNode): FieldMatcher {
  const { writer, reader, schema, keepsTags = false } = sides;
  return (field, from, to) => {
    const stored = outer.ownerOf(from).fields;
    const node = own.ownerOf(to).fields.get(field.name)!;
    const withId = (id: string) => from.fields.find(({ name }) => writer.idAt(stored.get(name)!) === id);
    const written = sourceIds(reader, node).map(withId).find(Boolean);
    const storedTag = written && reader.typeTagAt(node) && writer.typeTagAt(stored.get(written.name)!);
    return {
      written,
      isTypeTag: storedTag !== undefined && !keepsTags,
      hasDefault: reader.defaultAt(node)?.value !== undefined,
      schemaDefault: schema && ((path) => defaultSource(schema, path.split('.').slice(1))),
      inner: written === undefined ? undefined : matcherAt(sides, stored.get(written.name)!, node),
    };
  };
}

/** The ids from which a field gets its value. */
function sourceIds(reader: ResolvedDefinition, node: FieldNode): readonly string[] {
  return [...reader.idsAt(node), ...reader.copiedIdsAt(node)];
}
