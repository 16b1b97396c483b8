// With `skipBackfill`, a new or changed projection of a cluster is not built from the log. It keeps the rows that it
// has, and applies from the activation of its release on.
import { canReadTable } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { backfillEntry, validSinceEntry } from '../../log/system-catalog/projection-dependencies.js';
import {
  isCurrentIn,
  projectionStatus,
  storedVersion,
  versionEntry,
} from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { DependencyRecord, type DependencySources } from './dependency-record.js';
import { obstaclesOf } from './obstacles.js';
import { withReaders } from './projection-versions.js';
import type { Schemas } from './stored-projections.js';
import type { Warn } from '../../platform/warnings.js';

interface ConvertedState {
  readonly head: number;
  sequences: ReadonlyMap<string, number>;
}

/**
 * Marks the new and changed projections with `from: 'log'` as up to date in the state of a node.
 *
 * @param names the option `skipBackfill`
 * @throws `ProjectionStale` if such a projection is not among them, or would lose its rows
 */
export function skipBackfill(
  state: ConvertedState,
  settings: DependencySources & { readonly projections: readonly ProjectionDefinition[]; readonly warn: Warn },
  schemas: Schemas,
  names: readonly string[],
): void {
  for (const definition of settings.projections) {
    const { name, from } = definition;
    if (from === 'rows' || isCurrentIn(state.sequences, definition)) continue;
    if (!names.includes(name)) throw backfillNeeded(definition);
    refuseLostRows(definition, schemas);
    const { sequences } = state;
    if (projectionStatus(sequences, name) !== undefined)
      settings.warn('BackfillSkipped', { projection: name }, () => keptRows(definition, sequences));
    state.sequences = new Map([
      ...state.sequences,
      ...new DependencyRecord(definition, settings).entries,
      versionEntry(definition),
      validSinceEntry(name, state.head),
      backfillEntry(name, 'skipped'),
    ]);
  }
}

/**
 * Refuses a release that rebuilds a projection from rows, but not one that reads it and needs the log.
 *
 * @param names the option `skipBackfill`
 * @throws `ProjectionStale`
 */
export function refuseOutdatedReaders(
  { sequences }: ConvertedState,
  settings: DependencySources & { readonly projections: readonly ProjectionDefinition[] },
  names: readonly string[],
): void {
  const isRebuilt = (one: ProjectionDefinition): boolean =>
    one.from === 'rows' && new DependencyRecord(one, settings).invalidates(sequences);
  const projection = withReaders(settings.projections, isRebuilt).find(
    (one) => one.from === 'log' && !names.includes(one.name) && obstaclesOf(one, sequences).length === 0,
  )?.name;
  if (projection === undefined) return;
  const message =
    `the projection ${projection} reads one that the release rebuilds. To let the leader rebuild it too, give the ` +
    `release \`rebuild: 'online'\`. To keep its rows, add \`skipBackfill: ['${projection}']\``;
  throw new MemoirError('ProjectionStale', message, { projection });
}

function backfillNeeded({ name, events }: ProjectionDefinition): MemoirError {
  const message =
    `the projection ${name} is new or has changed. To let the leader build it from older batches, give the release ` +
    `\`rebuild: 'online'\`. To apply it from the activation on and keep its rows, add \`skipBackfill: ['${name}']\` ` +
    'to the release. To keep it out of the replicated state, run it with `node.store.project` instead' +
    (events.size === 0 ? ". If it depends only on the current rows, give it `from: 'rows'`" : '');
  return new MemoirError('ProjectionStale', message, { projection: name });
}

function keptRows({ name, version }: ProjectionDefinition, sequences: ConvertedState['sequences']): string {
  const isUnbuilt = projectionStatus(sequences, name) === 'missed';
  const rows = isUnbuilt
    ? 'rows whose build has not finished'
    : `the rows of version ${storedVersion(sequences, name)}`;
  return (
    `version ${version} of the projection ${name} continues with ${rows}, because \`skipBackfill\` names it. To ` +
    "compute them again, raise its `version` in a release with `rebuild: 'online'`, and leave it out of `skipBackfill`"
  );
}

/** Throws if a projection's stored rows do not fit its definition. Loading skips such rows, expecting a rebuild. */
function refuseLostRows({ name, tables }: ProjectionDefinition, { written, current }: Schemas): void {
  const mapping = SchemaMapping.of(written, current);
  for (const stored of written.tables) {
    const table = mapping.tableOf(stored.name)?.name;
    if (table === undefined || !tables.has(table) || canReadTable(mapping, table)) continue;
    const message =
      `the projection ${name} cannot keep the rows of ${table}, which do not fit its new definition. Convert them ` +
      'with a step in `migrate`, or give the table another name to start empty';
    throw new MemoirError('ProjectionStale', message, { projection: name, table });
  }
}
