import { checkOptionNames, MemoirError, platform, show, type LogPlan, type Tables } from '../../core/facade.js';
import type { Commands } from '../../commands/command-types.js';
import {
  checkRequiredOptions,
  DEFAULT_KEEP,
  memoryPlan,
  nodeFolderOf,
  settingsWith,
  skippedNames,
  STORE_OPTIONS,
  STRICT_STEPS,
  type FullSettings,
} from '../../store/facade.js';
import type { AnyFsmOptions } from '../fsm-options.js';
import { modeOfOldEntries, withoutMode } from '../upgrade/old-mode.js';
import type { ConsensusPlan } from './consensus.js';
import type { NodeOptions, Release } from './node-types.js';
import { REAL_RUNTIME, RUNTIME, type Runtime } from './runtime.js';

/** The checked options of a node. */
export interface NodeSettings {
  readonly consensus: ConsensusPlan;
  readonly plan: LogPlan;
  /** False if the plan is one in memory. */
  readonly hasFolder: boolean;
  /** The options that define the data, as a state machine takes them. */
  readonly definitions: AnyFsmOptions;
  /** Resolves the options of the store anew, since a store changes the history of releases in its settings. */
  readonly forStore: (overrides?: { readonly onError: () => void }) => FullSettings;
  readonly release: number;
  readonly subscriptions: readonly string[];
  readonly retainsAll: boolean;
  readonly staleAfterMs: number;
  readonly clockSkewMax: number;
  readonly runtime: Runtime;
  readonly onError: (error: unknown) => void;
}

export type AnyNodeOptions = Release<Tables, Commands<Tables>> & NodeOptions & { readonly [RUNTIME]?: Runtime };

const NODE_OPTIONS = ['consensus', 'log', 'retain', 'clockSkewMax', 'staleAfterMs', 'mode'];
const RELEASE_OPTIONS = ['release', 'subscriptions', 'skipBackfill', 'rebuild'];

/** The options of a store that would give one node other data than the others. */
const NOT_OF_NODES = ['snapshot', 'lineage', 'importing'];

/** @throws (rejects) `DefinitionInvalid` */
export async function nodeSettings(options: AnyNodeOptions): Promise<NodeSettings> {
  if (typeof options !== 'object' || (options as unknown) === null)
    throw invalid('options', 'an object such as { tables, commands, consensus }', options);
  const ofStore = STORE_OPTIONS.filter((name) => !NOT_OF_NODES.includes(name));
  checkOptionNames(options, [...NODE_OPTIONS, ...RELEASE_OPTIONS, ...ofStore]);
  const { consensus, log, retain, clockSkewMax = 10_000, staleAfterMs = 10_000, ...ofRelease } = options;
  const { release = 1, subscriptions = [], [RUNTIME]: runtime, ...definitions } = ofRelease;
  if (typeof (consensus as Partial<ConsensusPlan> | undefined)?.start !== 'function')
    throw invalid('consensus', 'hashicorpRaft({ … }) from memoir/raft, or another ConsensusPlan', consensus);
  for (const [name, ms] of Object.entries<unknown>({ clockSkewMax, staleAfterMs }))
    if (typeof ms !== 'number' || !(ms > 0)) throw invalid(name, 'a number of ms above 0', ms);
  if (!Number.isSafeInteger(release) || release < 1) throw invalid('release', 'a whole number from 1', release);
  if (log === undefined && retain !== undefined) throw invalid('retain', 'left out without `log`: use `keep`', retain);
  checkSubscriptions(subscriptions, log !== undefined);
  modeOfOldEntries(options.mode);

  const plan = log ?? (await memoryPlan());
  nodeFolderOf(plan);
  const { skipBackfill, ...given } = withoutMode(definitions);
  const retained = log === undefined ? (given.keep ?? DEFAULT_KEEP) : (retain ?? 'all');
  // A majority of the members confirms the leader's clock, so a jump needs no confirmation by the program.
  const defaults = { clockJumpMax: Infinity, ...(runtime && { clock: runtime.clock }) };
  const forStore: NodeSettings['forStore'] = (overrides) => {
    const settings = settingsWith(plan, { ...defaults, ...given, retain: retained, ...overrides } as never);
    // The previous release can add rows after this one has opened the folder.
    settings.releases!.isSingleStore = false;
    return { ...settings, stepWatch: STRICT_STEPS, skipBackfill: skippedNames(skipBackfill, settings.projections) };
  };
  if (log !== undefined) checkRequiredOptions(forStore(), plan, retained);
  return {
    consensus,
    plan,
    hasFolder: log !== undefined,
    definitions: definitions as AnyFsmOptions,
    forStore,
    release,
    subscriptions: [...subscriptions],
    retainsAll: retained === 'all',
    staleAfterMs,
    clockSkewMax,
    runtime: runtime ?? REAL_RUNTIME,
    onError: given.onError ?? platform.onError,
  };
}

function checkSubscriptions(names: unknown, hasFolder: boolean): void {
  if (!Array.isArray(names) || !names.every((name) => typeof name === 'string' && name !== '' && name.isWellFormed()))
    throw invalid('subscriptions', 'a list of names', names);
  if (names.length > 0 && !hasFolder)
    throw invalid('log', 'a fileLog({ dir }), where `subscriptions` find their batches after a restart', undefined);
}

function invalid(path: string, wanted: string, got: unknown): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} must be ${wanted}, got ${show(got)}`, { path });
}
