import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { CURRENT_RULES, type OutcomeRules } from '../../core/outcome-rules.js';
import { SkippedEvents } from '../../snapshots/encoding/skipped-events.js';
import { DROP_UNDEFINED, MACHINE, type MachineSettings } from '../state-machines/machine-settings.js';
import { lineageOfCopy } from '../../log/lineage.js';
import { invalidDefinition as invalid, MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { Warn } from '../../platform/warnings.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { FullParts } from '../full-parts.js';
import { resolveStoreOptions, type FullSettings } from '../full-settings.js';
import type { StoreOptions } from '../types/options.js';

export type GivenOptions = Partial<StoreOptions<Tables, Events>>;

/** The options that accompany `tables`: a fork inherits either all of them from its parent, or none. */
const DEFINITIONS = ['events', 'projections', 'effects', 'migrate', 'upgrades', 'drop', 'retired'] as const;

/** The settings of a fork: those of its parent, except for the given ones. @throws `DefinitionInvalid` */
export function forkSettings(parent: FullParts, given: GivenOptions, clock: () => number): FullSettings {
  const { settings, engine, projector, log } = parent;
  checkGiven(given);
  // A fork without `tables` shares the rows of its parent, and so must guard them in the same way.
  const rules = given.tables === undefined ? { ...settings.rules } : CURRENT_RULES;
  const own = resolveStoreOptions({
    ...inheritedOptions(settings, given.tables !== undefined),
    lineage: lineageOfCopy(platform.lineage()),
    importing: false,
    keep: 'all',
    ...Object.fromEntries(Object.entries<unknown>(given).filter(([, value]) => value !== undefined)),
    clock,
    clockJumpMax: Infinity,
    expiry: 'transactions',
    timers: 'manual',
    ...(settings.machine && {
      [MACHINE]: detachedMachine(settings.machine, rules, settings.releases?.own.nodeRelease),
    }),
  });
  const skippedEvents = new SkippedEvents(settings.skippedEvents);
  if (given.tables !== undefined) {
    warnOfOmitted(settings, given, own.warn);
    if (settings.releases?.isSingleStore === true) own.releases!.isSingleStore = true;
    return { ...own, hasAsyncPast: true, skippedEvents };
  }
  // Indexes and projections may have changed since the parent was opened.
  const definitions = settings.isReadOnly ? own.definitions : definitionsOf(engine);
  const projections = projector?.definitionsAt(log.head) ?? [];
  const releases = settings.releases?.fork();
  releases?.adopt(settings.releases!);
  return { ...own, hasAsyncPast: true, skippedEvents, definitions, projections, releases };
}

function checkGiven(given: GivenOptions): void {
  for (const name of ['snapshot', 'lineage', 'clock'] as const)
    if (given[name] !== undefined) throw invalid(name, 'is not an option of a fork: leave it out');
  if (given.tables !== undefined) return;
  for (const name of [...DEFINITIONS, 'streamsAsState', 'limits'] as const)
    if (given[name] !== undefined) throw invalid(name, 'needs `tables`: give a fork all its definitions, or none');
}

/** Warns of the parent's definitions that a fork omits, except `upgrades` and `drop`, which are removed once done. */
function warnOfOmitted({ options }: FullSettings, given: GivenOptions, warn: Warn): void {
  const omitted = (['events', 'projections', 'effects', 'migrate'] as const).filter(
    (name) => given[name] === undefined && Object.keys(options[name] ?? {}).length > 0,
  );
  if (omitted.length === 0) return;
  const problem = `a fork with \`tables\` does not inherit its parent's ${omitted.join(', ')}, so it runs without them`;
  warn('DefinitionsOmitted', {}, () => `${problem}. Pass those of the release, or empty ones if it has none`);
}

function inheritedOptions({ options, linker, machine, commands }: FullSettings, hasDefinitions: boolean) {
  const inherited: FullSettings['options'] = {
    ...options,
    tables: linker.tables,
    commands: Object.fromEntries(commands),
  };
  if (hasDefinitions)
    for (const name of [...DEFINITIONS, 'commands', 'record']) Reflect.deleteProperty(inherited, name);
  const dropsAll = machine !== undefined && inherited.drop === undefined;
  return dropsAll ? { ...inherited, drop: DROP_UNDEFINED } : inherited;
}

/** The settings for a fork of a state machine. An error that would halt the machine only fails the transaction. */
function detachedMachine(
  { lineage }: MachineSettings,
  rules: OutcomeRules,
  release: number | undefined,
): MachineSettings {
  return {
    lineage,
    rules,
    // A fork with definitions of its own converts the state as the next release would.
    release: release === undefined ? undefined : release + 1,
    attach: () => undefined,
    halt: (problem, advice, cause) =>
      new MemoirError('EntryInvalid', `the transaction ${problem}. ${advice}`, { reason: 'NodeLocal', cause }),
  };
}
