import type { Events } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { effectsOf } from '../features/effects/effect.js';
import type { EffectSettings } from '../features/effects/effects-feature.js';
import { withOutboxTables } from '../features/effects/outbox-tables.js';
import { Outbox } from '../features/effects/outbox.js';
import { encodingSettings, markMigrated, type EncodingSettings } from '../features/encoding/encoding-feature.js';
import { personalRules, type PersonalRule } from '../features/erasure/personal-fields.js';
import { eventDefinitionsOf } from '../features/events/event.js';
import type { EventSettings } from '../features/events/events-feature.js';
import { streamPrefixesOf, withStreamTables } from '../features/events/stream-state/stream-tables.js';
import { historySettings } from '../features/past-states/past-states-feature.js';
import { resolveProjections } from '../features/projections/definition/projection-dependencies.js';
import { purityCheckInterval, type ProjectionSettings } from '../features/projections/projections-feature.js';
import { checkQuota } from '../features/quotas/check-quota.js';
import { VerifiedSnapshotFile } from '../features/snapshots/verified-snapshot.js';
import { machineOf, withSortedMaps, type MachineSettings } from '../features/state-machines/machine-settings.js';
import { upgradesOf, type UpgradeDefinition } from '../features/upgrades/upgrade.js';
import type { Keep } from '../log/retention-options.js';
import { invalidDefinition as invalid, show } from '../platform/errors.js';
import {
  checkOptionNames,
  CORE_OPTIONS,
  coreSettings,
  limitOrDefault,
  tableDefinitions,
  type StoreSettings,
} from '../store/store-settings.js';
import { TableConstraints } from './table-constraints.js';
import type { StoreOptions } from './types/options.js';

/** The checked options of a store with all features, with defaults filled in. */
export interface FullSettings
  extends
    StoreSettings,
    Omit<EncodingSettings, 'events' | 'projections'>,
    EventSettings,
    ProjectionSettings,
    EffectSettings {
  /** What a log outside the process retains: `window` for the batches in memory. Undefined if the log decides. */
  readonly retain?: Keep | 'window' | undefined;
  /** True if no transactions will run: the batches come from elsewhere. */
  readonly isReadOnly: boolean;
  readonly snapshot: VerifiedSnapshotFile | undefined;
  readonly constraints: TableConstraints;
  readonly expiry: 'timer' | 'transactions';
  readonly clockJumpMax: number;
  readonly personalMeta: readonly PersonalRule[];
  readonly upgrades: readonly UpgradeDefinition[];
  /** Undefined unless the store is that of a state machine. */
  readonly machine: MachineSettings | undefined;
}

const OPTIONS = [
  ...CORE_OPTIONS,
  'events',
  'streamsAsState',
  'projections',
  'checkPurity',
  'effects',
  'history',
  'codec',
  'migrate',
  'drop',
  'snapshot',
  'stateHash',
  'upgrades',
  'limits',
  'expiry',
  'clockJumpMax',
  'personalMeta',
];

/**
 * Checks all options of a store and fills in defaults.
 *
 * @param isReadOnly true if no transactions will run, so that references need no indexes
 * @throws `DefinitionInvalid`
 */
export function resolveStoreOptions(options: StoreOptions<Tables, Events>, isReadOnly = false): FullSettings {
  checkOptionNames(options, OPTIONS);
  const core = coreSettings(options);
  const { snapshot, stateHash = false, expiry = 'timer' } = options;
  if (!['timer', 'transactions'].includes(expiry))
    throw invalid('expiry', `must be 'timer' or 'transactions', got ${show(expiry)}`);
  if (typeof stateHash !== 'boolean') throw invalid('stateHash', `must be true or false, got ${show(stateHash)}`);
  if (snapshot !== undefined && !(snapshot instanceof VerifiedSnapshotFile))
    throw invalid('snapshot', `must come from \`await readSnapshot(bytes)\`, got ${show(snapshot)}`);
  return {
    ...core,
    ...resolveDefinitions(options, isReadOnly),
    isReadOnly,
    snapshot,
    stateHash,
    expiry,
    clockJumpMax: limitOrDefault('clockJumpMax', options.clockJumpMax, 3_600_000),
    upgrades: upgradesOf(options.upgrades ?? [], options.tables),
    personalMeta: personalRules('personalMeta', options.personalMeta) ?? [],
    purityCheckEvery: purityCheckInterval(options.checkPurity),
    history: historySettings(options.history),
  };
}

/** Checks the tables, and lets each feature add its tables and indexes. @throws `DefinitionInvalid` */
function resolveDefinitions(options: StoreOptions<Tables, Events>, isReadOnly: boolean) {
  const machine = machineOf(options);
  const inStoredForm = machine === undefined ? <D>(definitions: D): D => definitions : withSortedMaps;
  const events = inStoredForm(eventDefinitionsOf(options.events === undefined ? {} : options.events));
  const { projections: given = [] } = options;
  const own = tableDefinitions(options.tables, Array.isArray(given) && given.length > 0);
  const resolved = resolveProjections(given, markMigrated(own, options.migrate), new Set(events.keys()));
  const { projections } = resolved;
  const constraints = new TableConstraints(options.tables, projections, checkQuota('limits', options.limits));
  let { definitions } = resolved;
  const effects = effectsOf(options.effects, events);
  const outbox = effects.length === 0 ? undefined : new Outbox(effects, events);
  if (outbox !== undefined) definitions = withOutboxTables(definitions);
  const streamPrefixes = streamPrefixesOf(options.streamsAsState, events.size > 0);
  if (streamPrefixes !== undefined) definitions = withStreamTables(definitions);
  definitions = inStoredForm(definitions);
  const constrained = constraints.define(definitions);
  return {
    ...encodingSettings(options, resolved.definitions),
    definitions: isReadOnly ? definitions : constrained,
    derivedTables: new Set([...definitions.keys()].filter((name) => !own.has(name))),
    machine,
    events,
    streamPrefixes,
    projections,
    outbox,
    constraints,
  };
}
