// Which tables and event types keep their data when a cluster activates a release. This depends only on the definitions
// and their history, never on the data, so a program behaves the same in a test as in production.

import type { CurrentRowSchema, CurrentTableSchema } from '../../codecs/evolution/current-schema.js';
import { isUnchanged } from '../../codecs/evolution/is-unchanged.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { shapeIncompatibilities } from '../../codecs/evolution/schema-resolution.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { findIdentity, type Kind } from '../../codecs/schema-history/schema-history.js';
import type { RowSchema } from '../../codecs/schema/store-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { DependencyRecord, type DependencySources } from '../../projections/building/dependency-record.js';
import { withReaders } from '../../projections/building/projection-versions.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { isSameOrWider } from '../schema-changes/member-types.js';

export interface ReleaseSettings extends DependencySources {
  readonly projections: readonly ProjectionDefinition[];
}

/**
 * The tables that have the same name and the same rows before and after an activation.
 *
 * @param skipped the next release's `skipBackfill`
 */
export function keptTables(
  mapping: SchemaMapping,
  active: ReleaseSettings,
  next: ReleaseSettings,
  skipped: readonly string[],
): readonly string[] {
  const isRebuilt = (projection: ProjectionDefinition): boolean => {
    const old = active.projections.find(({ name }) => name === projection.name);
    if (old?.version !== projection.version) return projection.from === 'rows' || !skipped.includes(projection.name);
    const recorded = new Map(new DependencyRecord(old, active).entries);
    const change = new DependencyRecord(projection, next).changeSince(recorded);
    return change !== undefined && (projection.from === 'rows' || change.forbidsUse);
  };
  const rebuilt = withReaders(next.projections, isRebuilt);
  return mapping.current.tables
    .filter((table) => !rebuilt.some(({ tables }) => tables.has(table.name)) && keepsRows(mapping, table))
    .map(({ name }) => name);
}

/** The old and new names of the event types whose stored events an activation converts, hides or shows again. */
export function convertedEvents(mapping: SchemaMapping): readonly string[] {
  const { written, current } = mapping;
  const converted = (written.events ?? []).flatMap((stored) => {
    const now = mapping.eventOf(stored.name);
    if (now?.name === stored.name && keepsData(mapping, 'events', stored, now)) return [];
    return [stored.name, now?.name ?? stored.name];
  });
  const wasDefined = (id: string): boolean => findIdentity(written.record?.history.events, id) !== undefined;
  const added = current.events?.filter((now) => mapping.storedAs(now) === undefined) ?? [];
  const returning = added.filter((now) => mapping.asDefined(now).identity?.ids.some(wasDefined));
  return [...converted, ...returning.map(({ name }) => name)];
}

function keepsRows(mapping: SchemaMapping, table: CurrentTableSchema): boolean {
  const [stored, ...merged] = mapping.written.tables.filter(({ name }) => mapping.tableOf(name) === table);
  if (stored?.name !== table.name || merged.length > 0) return false;
  return equalPlain(stored.primaryKey, table.primaryKey) && keepsData(mapping, 'tables', stored, table);
}

/** True if the conversion leaves every row or event as it is, as with a new optional field or enum value. */
function keepsData(mapping: SchemaMapping, kind: Kind, stored: RowSchema, now: CurrentRowSchema): boolean {
  if (stored.version !== now.version) return false;
  const defined = { ...stored, row: definedPart(stored.row) };
  const next = mapping.asDefined(now);
  if (isUnchanged(mapping.asWritten(defined), next)) return true;
  // Use the history without the next release, to tell a new field from one that returns.
  const active = ResolvedDefinition.of(defined, kind, mapping.written.record!);
  return (
    isSameOrWider(active.root, next.root) &&
    shapeIncompatibilities(active.row, next.row).length === 0 &&
    keepsValues({ active, next }, active.root, next.root)
  );
}

/** True if no field of an object gets a default, or values that are stored under another name or kept unseen. */
function keepsValues(
  sides: Record<'active' | 'next', ResolvedDefinition>,
  before: FieldNode,
  after: FieldNode,
): boolean {
  const { active, next } = sides;
  const wasDefined = (id: string): boolean => findIdentity(active.identityAt(before)?.fields, id) !== undefined;
  return [...after.fields].every(([name, field]) => {
    const old = before.fields.get(name);
    const hasDefault = next.defaultAt(field) !== undefined;
    if (old === undefined) return !hasDefault && !next.idsAt(field).some(wasDefined);
    const isInNewBranch = field.definitions.length > old.definitions.length;
    const staysOmitted = active.omitsOnPurpose(old) && next.omitsOnPurpose(field);
    const mayLack = isInNewBranch || (old.definitions.some(({ optional }) => optional) && !staysOmitted);
    if (hasDefault && mayLack) return false;
    return equalPlain(active.idsAt(old), next.idsAt(field)) && keepsValues(sides, old, field);
  });
}
