// Which tables keep their rows when a cluster activates a release. This depends only on the definitions and their
// history, never on the rows, so a program behaves the same in a test as in production.

import type { CurrentTableSchema } from '../../codecs/evolution/current-schema.js';
import { isUnchanged } from '../../codecs/evolution/is-unchanged.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { shapeIncompatibilities } from '../../codecs/evolution/schema-resolution.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
import { ResolvedDefinition } from '../../codecs/schema-history/resolved-definition.js';
import { findIdentity } from '../../codecs/schema-history/schema-history.js';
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

/** True if the conversion leaves every row as it is, as with a new optional field or enum value. */
function keepsRows(mapping: SchemaMapping, table: CurrentTableSchema): boolean {
  const [stored, ...merged] = mapping.written.tables.filter(({ name }) => mapping.tableOf(name) === table);
  if (stored?.name !== table.name || merged.length > 0) return false;
  if (stored.version !== table.version || !equalPlain(stored.primaryKey, table.primaryKey)) return false;
  const defined = { ...stored, row: definedPart(stored.row) };
  const next = mapping.asDefined(table);
  if (isUnchanged(mapping.asWritten(defined), next)) return true;
  // Use the history without the next release, to tell a new field from one that returns.
  const active = ResolvedDefinition.of(defined, 'tables', mapping.written.record!);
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
