// With `skipBackfill`, a new or changed projection of a cluster is not built from the log. It keeps the rows that it
// has, and applies to the batches that follow.
import { canReadTable } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { backfillEntry, validSinceEntry } from '../../log/system-catalog/projection-dependencies.js';
import {
  isCurrentIn,
  projectionStatus,
  storedVersion,
  versionEntry,
} from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { DependencyRecord, type DependencySources } from './dependency-record.js';
import { obstaclesOf } from './obstacles.js';
import { withReaders } from './projection-versions.js';
import type { Schemas } from './stored-projections.js';
import type { Warn } from '../../platform/warnings.js';

interface ConvertedState {
  readonly head: number;
  sequences: Sequences;
}

interface Settings extends DependencySources {
  readonly projections: readonly ProjectionDefinition[];
  readonly warn: Warn;
  readonly machine?: { readonly bare?: object | undefined } | undefined;
}

/**
 * Marks the new and changed projections with `from: 'log'` as up to date in the state of a machine.
 *
 * @param names the option `skipBackfill`
 * @throws `ProjectionStale` if such a projection is not among them, or would lose its rows
 */
export function skipBackfill(
  state: ConvertedState,
  settings: Settings,
  schemas: Schemas,
  names: readonly string[],
): void {
  for (const definition of settings.projections) {
    const { name, from } = definition;
    if (from === 'rows' || isCurrentIn(state.sequences, definition)) continue;
    if (!names.includes(name)) throw backfillNeeded(definition, 'is new or has changed', settings);
    refuseLostRows(definition, schemas);
    markSkipped(state, definition, settings);
  }
}

/** Marks one projection as up to date, unless it is, or can be built from rows. */
export function markSkipped(state: ConvertedState, definition: ProjectionDefinition, settings: Settings): void {
  const { name, from } = definition;
  const { sequences } = state;
  if (from === 'rows' || isCurrentIn(sequences, definition)) return;
  if (projectionStatus(sequences, name) !== undefined)
    settings.warn('BackfillSkipped', { projection: name }, () => keptRows(definition, sequences, settings));
  state.sequences = new Map([
    ...sequences,
    ...new DependencyRecord(definition, settings).entries,
    versionEntry(definition),
    validSinceEntry(name, state.head),
    backfillEntry(name, 'skipped'),
  ]);
}

/**
 * Marks the rows of the projections that need the log, and read one that is rebuilt from rows, as kept on purpose.
 *
 * @param names the option `skipBackfill`
 * @param canBuild true if the leader builds those that are not among them
 * @throws `ProjectionStale` if such a projection is neither kept nor built
 */
export function keepReaders(
  state: ConvertedState,
  settings: Settings,
  names: readonly string[],
  canBuild: boolean,
): void {
  const { sequences } = state;
  const isRebuilt = (one: ProjectionDefinition): boolean =>
    one.from === 'rows' && new DependencyRecord(one, settings).invalidates(sequences);
  for (const one of withReaders(settings.projections, isRebuilt)) {
    if (one.from === 'rows' || !isCurrentIn(sequences, one) || obstaclesOf(one, sequences).length > 0) continue;
    if (names.includes(one.name)) state.sequences = new Map([...state.sequences, backfillEntry(one.name, 'skipped')]);
    else if (!canBuild) throw backfillNeeded(one, 'reads one that is rebuilt', settings);
  }
}

function backfillNeeded({ name, events }: ProjectionDefinition, problem: string, { machine }: Settings): MemoirError {
  const option = `\`skipBackfill: ['${name}']\``;
  const remedies = machine?.bare
    ? `A snapshot lacks the batches to build it. To apply it from there on and keep its rows, pass ${option}`
    : `The release of the old entries had ${option} or \`rebuild: 'online'\`: keep that option for the upgrade`;
  const fromRows = events.size === 0 ? ". If it depends only on the current rows, give it `from: 'rows'`" : '';
  const message = `the projection ${name} ${problem}. ${remedies}${fromRows}`;
  return new MemoirError('ProjectionStale', message, { projection: name });
}

function keptRows({ name, version }: ProjectionDefinition, sequences: Sequences, { machine }: Settings): string {
  const isUnbuilt = projectionStatus(sequences, name) === 'missed';
  const rows = isUnbuilt
    ? 'rows whose build has not finished'
    : `the rows of version ${storedVersion(sequences, name)}`;
  const advice = '. To compute them again, raise its `version`, and leave it out of `skipBackfill`';
  const kept = `version ${version} of the projection ${name} continues with ${rows}, because \`skipBackfill\` names it`;
  return machine?.bare ? kept : kept + advice;
}

/** Throws if a projection's stored rows do not fit its definition. Loading skips such rows, expecting a rebuild. */
export function refuseLostRows({ name, tables }: ProjectionDefinition, { written, current }: Schemas): void {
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
