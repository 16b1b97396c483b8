// A cluster does not open its log with a new release: it converts its state when it activates the release. So the plan
// for a node's folder runs the checks of a node's start, and the conversion of the leader's trial.

import { CURRENT_RULES } from '../../core/outcome-rules.js';
import { canReadTable } from '../../codecs/evolution/incompatibilities.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { Engine } from '../../engine/tables/engine.js';
import { newestStoredSchema } from '../../features/encoding/log-history.js';
import { checkReferencesInSlices } from '../../features/references/check-stored-references.js';
import { readState } from '../../features/snapshots/read-state.js';
import { ConversionChecks } from '../../features/state-machines/conversion-checks.js';
import type { MachineSettings } from '../../features/state-machines/machine-settings.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { activeReleaseIn, type Digests } from '../../log/system-catalog/active-release.js';
import { validSince } from '../../log/system-catalog/projection-dependencies.js';
import { isCurrentIn } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { memoryPartsWith } from '../memory-parts.js';
import { updateProjections } from '../restore.js';

interface RehearsedActivation {
  readonly parts: FullParts;
  /** The projections that the conversion builds, or the leader afterwards. */
  readonly built: readonly string[];
  /** True if the leader has to build some of them from the log. */
  readonly hasOnlineBuilds: boolean;
}

/** The settings of a node's machine that runs no commands. */
export function plannedMachine(given: Pick<MachineSettings, 'release' | 'skipBackfill' | 'rebuild'>): MachineSettings {
  const halt: MachineSettings['halt'] = (problem) => new MemoirError('EntryInvalid', problem);
  return {
    ...given,
    isHosted: true,
    watchesPurity: true,
    lineage: undefined,
    rules: CURRENT_RULES,
    halt,
    attach: () => undefined,
  };
}

/** @param settings with a `plannedMachine` @throws (rejects) why the cluster would refuse the release */
export async function rehearseActivation(settings: FullSettings, log: ReadableLog): Promise<RehearsedActivation> {
  const { definitions, filterRows, projections, upgrades, releases } = settings;
  if (upgrades.length > 0)
    throw new MemoirError('DefinitionInvalid', 'a cluster has no data upgrades: move the rows with a command');
  const schema = (await newestStoredSchema(log))!;
  const empty = memoryPartsWith(settings, log.lineage, new Engine(definitions, filterRows), undefined);
  const stored = await readState(empty, log);
  // The steps of events only warn: reading the log also runs them for events that an activation does not convert.
  const impurity = settings.purityWatch?.stepError(['table']);
  if (impurity !== undefined) throw impurity;
  const checks = new ConversionChecks(schema, settings);
  const { digests } = activeReleaseIn(stored.sequences);
  checkDrops(checks, digests, settings);
  await checks.checkSteps(digests, (search) => search.searchLog(log, settings.codec));

  const tables = new Set([...definitions.keys()].filter((name) => canReadTable(checks.mapping, name)));
  const state = { ...stored, rows: stored.rows, tables, releases };
  await updateProjections(state, { schema }, empty, { projections: 'build' });
  await checkReferencesInSlices(state.engine, settings);
  const parts = memoryPartsWith(settings, log.lineage, state.engine, state);
  parts.streamState.checkOption();

  const deferred = projections.filter((one) => !isCurrentIn(state.sequences, one));
  checkHistory(deferred, log);
  // The conversion also rebuilds a projection whose dependencies have changed. Its history then begins at the head.
  const isConverted = (one: ProjectionDefinition): boolean =>
    !isCurrentIn(stored.sequences, one) ||
    validSince(state.sequences, one.name) !== validSince(stored.sequences, one.name);
  const built = projections.filter((one) => deferred.includes(one) || (one.from === 'rows' && isConverted(one)));
  return { parts, built: built.map(({ name }) => name), hasOnlineBuilds: deferred.length > 0 };
}

/** With `rebuild: 'online'`, a cluster does not let a reader keep its rows if the first batches are gone. */
function checkHistory(deferred: readonly ProjectionDefinition[], { floor }: ReadableLog): void {
  const projection = deferred.find(({ from }) => from === 'log')?.name;
  if (projection === undefined || floor === 1) return;
  const message =
    `this node lacks the history to build the projection ${projection}: its folder begins at offset ${floor}. ` +
    'The cluster activates the release only if its leader has the whole history';
  throw new MemoirError('OffsetCompacted', message, { projection });
}

function checkDrops(checks: ConversionChecks, digests: Digests, { warn }: FullSettings): void {
  const { mapping, named } = checks;
  for (const stored of mapping.written.tables) {
    const { name: table } = stored;
    const isDerived = !(`table.${table}` in digests) && systemTable(stored) === undefined;
    if (!isDerived || mapping.tableOf(table) !== undefined || named.includes(table)) continue;
    // Only warn, since the folder does not record which kind of projection has written the table.
    const advice = 'If that is intended, name it in `drop`, without which nodes refuse to remove a pipeline of events';
    warn('SnapshotPartDropped', { table }, () => `the release removes the table ${table} of a projection. ${advice}`);
  }
  checks.checkNames(digests);
}
