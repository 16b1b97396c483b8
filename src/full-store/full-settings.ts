import { invalidDefinition as invalid, show } from '../platform/errors.js';
import { isObject } from '../codecs/values/codec.js';
import { copyGraph } from '../codecs/values/copy-graph.js';
import { eventDefinitionsOf, type EventDefinition } from '../features/events/event.js';
import type { Events } from '../codecs/definitions/event-types.js';
import { personalRules, type PersonalRule } from '../features/erasure/personal-fields.js';
import { checkQuota } from '../features/quotas/check-quota.js';
import { definitionOf, type TableDefinition } from '../codecs/definitions/table.js';
import { checkTableName } from '../codecs/definitions/check-table-name.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { UnknownFieldShapes } from '../codecs/evolution/unknown-field-shapes.js';
import type { DroppedTables } from '../codecs/evolution/current-schema.js';
import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import { json } from '../codecs/json/json-codec.js';
import { DEFAULT_KEEP, keepOptionError, type Keep } from '../log/retention-options.js';
import type { HistorySettings } from '../projections/history/retention.js';
import { resolveProjections } from '../features/projections/definition/projection-dependencies.js';
import type { ProjectionDefinition } from '../features/projections/definition/projection.js';
import { VerifiedSnapshotFile } from '../features/snapshots/verified-snapshot.js';
import { platform } from '../platform/platform.js';
import { ignoreRejection, isThenable } from '../platform/promises.js';
import { effectsOf } from '../features/effects/effect.js';
import { withOutboxTables } from '../features/effects/outbox-tables.js';
import { Outbox } from '../features/effects/outbox.js';
import { STREAM_TABLES, streamPrefixesOf, withStreamTables } from '../features/events/stream-state/stream-tables.js';
import { machineOf, withSortedMaps, type MachineSettings } from '../features/state-machines/machine-settings.js';
import { TableConstraints } from './table-constraints.js';
import { upgradesOf, type UpgradeDefinition } from '../features/upgrades/upgrade.js';
import type { StoreOptions } from './types/options.js';

/** The checked options of a store, with defaults filled in. */
export interface StoreSettings extends Required<
  Omit<
    StoreOptions<Tables, Events>,
    | 'tables'
    | 'events'
    | 'projections'
    | 'effects'
    | 'mode'
    | 'checkPurity'
    | 'strict'
    | 'snapshot'
    | 'migrate'
    | 'upgrades'
    | 'drop'
    | 'history'
    | 'limits'
    | 'streamsAsState'
    | 'personalMeta'
  >
> {
  readonly history: HistorySettings;
  /** What a log outside the process retains: `window` for the batches in memory. Undefined if the log decides. */
  readonly retain?: Keep | 'window' | undefined;
  readonly migrate: unknown;
  readonly personalMeta: readonly PersonalRule[];
  readonly upgrades: readonly UpgradeDefinition[];
  readonly drop: DroppedTables;
  readonly unknownFields: UnknownFieldShapes;
  readonly filterRows: number;
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly constraints: TableConstraints;
  readonly events: ReadonlyMap<string, EventDefinition>;
  /** Each projection comes after those whose tables it reads. Their tables are among the definitions. */
  readonly projections: readonly ProjectionDefinition[];
  /** Undefined if the store has no effects. Its tables are among the definitions. */
  readonly outbox: Outbox | undefined;
  /** True if no transactions will run: the batches come from elsewhere. */
  readonly isReadOnly: boolean;
  /** The prefixes of `streamsAsState`; undefined without that option. Its tables are among the definitions. */
  readonly streamPrefixes: readonly string[] | undefined;
  /** The tables of the outbox and of streams, which only the store writes. */
  readonly internalTables: ReadonlySet<string>;
  /** Undefined unless the store is that of a state machine. */
  readonly machine: MachineSettings | undefined;
  readonly development: boolean;
  /** Folds run twice on every n-th batch; 0 for never. */
  readonly purityCheckEvery: number;
  readonly snapshot: VerifiedSnapshotFile | undefined;
}

const LIMITS = {
  rowBytesMax: 2 ** 20,
  batchChangesMax: 2 ** 24,
  batchBytesMax: 2 ** 32,
  idWindow: 100_000,
  pinnedBytesMax: 2 ** 28,
  clockJumpMax: 3_600_000,
} as const;

const NAMES = new Set([
  'tables',
  'events',
  'projections',
  'effects',
  'streamsAsState',
  'keep',
  'history',
  'strict',
  'mode',
  'checkPurity',
  'clock',
  'lineage',
  'onError',
  'codec',
  'snapshot',
  'stateHash',
  'migrate',
  'upgrades',
  'drop',
  'limits',
  'expiry',
  'personalMeta',
  ...Object.keys(LIMITS),
]);

/**
 * Checks all options of a store and fills in defaults.
 *
 * @param isReadOnly true if no transactions will run, so that references need no indexes
 * @throws `DefinitionInvalid`
 */
export function resolveStoreOptions(options: StoreOptions<Tables, Events>, isReadOnly = false): StoreSettings {
  if (typeof options !== 'object' || (options as unknown) === null)
    throw invalid('options', `must be an object such as { tables }, got ${show(options)}`);
  for (const name of Object.keys(options)) {
    if (!NAMES.has(name)) throw invalid(name, `unknown option: use ${[...NAMES].join(', ')}`);
  }
  const { mode = 'development', keep = DEFAULT_KEEP } = options;
  if (!['development', 'production'].includes(mode))
    throw invalid('mode', `must be 'development' or 'production', got ${show(mode)}`);
  checkKeep(keep);
  const { filterRows } = strictSettings(options.strict);
  const { clock = platform.clock, onError = platform.onError, lineage = platform.lineage() } = options;
  for (const [name, given] of [
    ['clock', clock],
    ['onError', onError],
  ] as const) {
    if (typeof given !== 'function') throw invalid(name, `must be a function, got ${show(given)}`);
  }
  if (typeof lineage !== 'string' || lineage === '')
    throw invalid('lineage', `must be a non-empty string, got ${show(lineage)}`);
  const { codec = json, snapshot, migrate, stateHash = false, expiry = 'timer' } = options;
  if (!['timer', 'transactions'].includes(expiry))
    throw invalid('expiry', `must be 'timer' or 'transactions', got ${show(expiry)}`);
  if (typeof stateHash !== 'boolean') throw invalid('stateHash', `must be true or false, got ${show(stateHash)}`);
  if (typeof codec !== 'object' || typeof (codec as Partial<ByteCodec> | null)?.coder !== 'function')
    throw invalid('codec', `must be \`avro\` from memoir/avro, or left out for JSON, got ${show(codec)}`);
  if (snapshot !== undefined && !(snapshot instanceof VerifiedSnapshotFile))
    throw invalid('snapshot', `must come from \`await readSnapshot(bytes)\`, got ${show(snapshot)}`);
  return {
    ...resolveDefinitions(options, isReadOnly),
    isReadOnly,
    personalMeta: personalRules('personalMeta', options.personalMeta) ?? [],
    development: mode === 'development',
    purityCheckEvery: purityCheckInterval(options.checkPurity),
    ...{ clock, lineage, filterRows, codec, snapshot, migrate: copyGraph(migrate), stateHash, expiry },
    keep: keep === 'all' ? keep : { ...keep },
    history: historySettings(options.history),
    onError: (error) => ignoreErrors(() => onError(error)),
    ...limitsOf(options),
  };
}

/** Checks the options that define tables and events. @throws `DefinitionInvalid` */
function resolveDefinitions(options: StoreOptions<Tables, Events>, isReadOnly: boolean) {
  const machine = machineOf(options);
  const inStoredForm = machine === undefined ? <D>(definitions: D): D => definitions : withSortedMaps;
  const events = inStoredForm(eventDefinitionsOf(options.events === undefined ? {} : options.events));
  const { projections = [] } = options;
  const resolved = resolveProjections(
    projections,
    markMigrated(tableDefinitions(options.tables, projections), options.migrate),
    new Set(events.keys()),
  );
  const limits = checkQuota('limits', options.limits);
  const constraints = new TableConstraints(options.tables, resolved.projections, limits);
  const effects = effectsOf(options.effects, events);
  const outbox = effects.length === 0 ? undefined : new Outbox(effects, events);
  const streamPrefixes = streamPrefixesOf(options.streamsAsState, events.size > 0);
  const withOutbox = outbox === undefined ? resolved.definitions : withOutboxTables(resolved.definitions);
  const all = inStoredForm(streamPrefixes === undefined ? withOutbox : withStreamTables(withOutbox));
  const definitions = constraints.define(all);
  return {
    projections: resolved.projections,
    definitions: isReadOnly ? all : definitions,
    outbox,
    streamPrefixes,
    internalTables: new Set([...(outbox?.tables ?? []), ...(streamPrefixes === undefined ? [] : STREAM_TABLES)]),
    machine,
    constraints,
    events,
    upgrades: upgradesOf(options.upgrades ?? [], options.tables),
    unknownFields: new UnknownFieldShapes(),
    drop: droppedTables(options.drop, resolved.definitions),
  };
}

/** An error that `onError` itself throws can be reported nowhere, and must not reach the writer. */
function ignoreErrors(act: () => unknown): void {
  try {
    const outcome = act();
    if (isThenable(outcome)) ignoreRejection(outcome);
  } catch {}
}

/** Checks the tables and returns their definitions by name. @throws `DefinitionInvalid` */
export function tableDefinitions(tables: Tables, projections: unknown = []): ReadonlyMap<string, TableDefinition> {
  if (typeof tables !== 'object' || (tables as unknown) === null)
    throw invalid('tables', `must be an object of tables by name, got ${show(tables)}`);
  const definitions = new Map<string, TableDefinition>();
  for (const [name, table] of Object.entries(tables)) {
    checkTableName(name);
    definitions.set(name, definitionOf(name, table));
  }
  const hasNoProjections = !Array.isArray(projections) || projections.length === 0;
  if (definitions.size === 0 && hasNoProjections)
    throw invalid('tables', 'must have at least one table, unless there are projections');
  return definitions;
}

/** @throws `DefinitionInvalid` */
function droppedTables(given: unknown, definitions: ReadonlyMap<string, TableDefinition>): DroppedTables {
  if (given === undefined) return new Set();
  if (given === 'all') return { has: () => true };
  if (!Array.isArray(given) || given.some((name) => typeof name !== 'string'))
    throw invalid('drop', `must be a list of table names, or 'all', got ${show(given)}`);
  const defined = given.find((name: string) => definitions.has(name)) as string | undefined;
  if (defined !== undefined)
    throw invalid('drop', `the table ${defined} is defined: remove its definition, or leave it out of \`drop\``);
  return new Set(given as string[]);
}

/** Marks the tables whose older rows are converted by `migrate`. */
function markMigrated(
  definitions: ReadonlyMap<string, TableDefinition>,
  migrate: unknown,
): ReadonlyMap<string, TableDefinition> {
  if (!isObject(migrate)) return definitions;
  return new Map(
    [...definitions].map(([name, definition]): [string, TableDefinition] => [
      name,
      { ...definition, isMigrated: Object.hasOwn(migrate, name) },
    ]),
  );
}

/** @throws `DefinitionInvalid` */
export function checkKeep(keep: Keep, option?: string): void {
  const fault = keepOptionError(keep, option);
  if (fault !== undefined) throw invalid(fault.path, fault.says);
}

function historySettings(history: unknown = {}): HistorySettings {
  if (typeof history !== 'object' || history === null)
    throw invalid('history', `must be { batches, checkpointEvery }, got ${show(history)}`);
  for (const name of Object.keys(history)) {
    if (!['batches', 'checkpointEvery'].includes(name))
      throw invalid(`history.${name}`, 'unknown option: use batches, checkpointEvery');
  }
  const given = history as { readonly batches?: unknown; readonly checkpointEvery?: unknown };
  const batches = limitOrDefault('history.batches', given.batches, Infinity);
  if (given.checkpointEvery === undefined) return { batches };
  const checkpointEvery = limitOrDefault('history.checkpointEvery', given.checkpointEvery, 0);
  if (checkpointEvery === 0) throw invalid('history.checkpointEvery', 'must be a whole number from 1, got 0');
  return { batches, checkpointEvery };
}

function strictSettings(strict: unknown): { readonly filterRows: number } {
  if (strict === undefined) return { filterRows: Infinity };
  if (typeof strict !== 'object' || strict === null)
    throw invalid('strict', `must be { filterRows }, got ${show(strict)}`);
  for (const name of Object.keys(strict)) {
    if (name !== 'filterRows') throw invalid(`strict.${name}`, 'unknown option: use filterRows');
  }
  const { filterRows } = strict as { readonly filterRows?: unknown };
  if (!isCount(filterRows))
    throw invalid('strict.filterRows', `must be a whole number from 0, got ${show(filterRows)}`);
  return { filterRows };
}

function purityCheckInterval(given: unknown): number {
  if (given === undefined) return 0;
  const every = typeof given === 'object' ? given && Reflect.get(given, 'every') : undefined;
  if (isCount(every) && every > 0 && Object.keys(given as object).length === 1) return every;
  throw invalid('checkPurity', `must be such as { every: 100 }, got ${show(given)}`);
}

function limitsOf(options: StoreOptions<Tables, Events>): Readonly<Record<keyof typeof LIMITS, number>> {
  const limit = (name: keyof typeof LIMITS): number => limitOrDefault(name, options[name], LIMITS[name]);
  return {
    rowBytesMax: limit('rowBytesMax'),
    batchChangesMax: limit('batchChangesMax'),
    batchBytesMax: limit('batchBytesMax'),
    idWindow: limit('idWindow'),
    pinnedBytesMax: limit('pinnedBytesMax'),
    clockJumpMax: limit('clockJumpMax'),
  };
}

/** Checks a limit that was given, or returns the default. */
export function limitOrDefault(name: string, given: unknown, byDefault: number): number {
  const count = given ?? byDefault;
  if (!isCount(count)) throw invalid(name, `must be a whole number from 0, got ${show(count)}`);
  return count;
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && (Number.isSafeInteger(value) || value === Infinity);
}
