import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { RowSchema, StoreSchema } from '../../codecs/schema/store-schema.js';
import { hasDependencies, outdatedEntry } from '../../log/system-catalog/projection-dependencies.js';
import { storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { SequenceEntry } from '../../log/system-catalog/sequences.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { DependencyRecord, type DependencySources } from './dependency-record.js';
import { settleVersions, type SnapshotVersions } from './projection-versions.js';

/** The schema that data were written with, and the one that they are read with. */
export interface Schemas {
  readonly written: StoreSchema;
  readonly current: CurrentSchema;
}

/** True if `migrate` converts stored input of a projection, but none of its own tables. */
export function hasMigratedInput(
  { tables, sources, events }: ProjectionDefinition,
  { written, current }: Schemas,
): boolean {
  const mapping = SchemaMapping.of(written, current);
  const migratedTables = migrated(written.tables, (name) => mapping.tableOf(name));
  if (migratedTables.some((name) => tables.has(name))) return false;
  const migratedEvents = migrated(written.events ?? [], (name) => mapping.eventOf(name));
  return migratedTables.some((name) => sources.has(name)) || migratedEvents.some((name) => events.has(name));
}

/** The present names of stored tables or event types that `migrate` converts. */
function migrated(written: readonly RowSchema[], find: (stored: string) => RowSchema | undefined): readonly string[] {
  return written.flatMap(({ name, version }) => {
    const now = find(name);
    return now !== undefined && now.version > version ? [now.name] : [];
  });
}

/**
 * Finds the stored projections that have no dependency record, but whose dependencies are known to have changed.
 *
 * @returns the sequences that mark them; all others adopt the current dependencies
 */
export function knownChanges(
  projections: readonly ProjectionDefinition[],
  sequences: ReadonlyMap<string, number>,
  schemas: Schemas,
): readonly SequenceEntry[] {
  return projections.flatMap((projection) => {
    const { name } = projection;
    if (hasDependencies(sequences, name) || storedVersion(sequences, name) === undefined) return [];
    if (hasMigratedInput(projection, schemas)) return [outdatedEntry(name, 'mixed')];
    return projection.parameters.skipsNull === true ? [outdatedEntry(name, 'countedNulls')] : [];
  });
}

/** Adds missing dependency records to a loaded snapshot. Call it while the snapshot's schema is still known. */
export function adoptProjections(
  state: SnapshotVersions,
  settings: DependencySources & { readonly projections: readonly ProjectionDefinition[] },
  schemas: Schemas,
): void {
  const { projections } = settings;
  settleVersions(state, projections);
  const { sequences } = state;
  const stored = projections.filter(({ name }) => storedVersion(sequences, name) !== undefined);
  const adopted = stored.flatMap((projection) => new DependencyRecord(projection, settings).entries);
  state.sequences = new Map([...adopted, ...sequences, ...knownChanges(stored, sequences, schemas)]);
}
