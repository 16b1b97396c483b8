import type { Commands } from '../../commands/command-types.js';
import {
  detached,
  MemoirError,
  platform,
  show,
  withEdition,
  type EventSchemas,
  type NoEvents,
  type Tables,
} from '../../core/facade.js';
import { STORE_OPTIONS, type Projection, type TablesOf } from '../../store/facade.js';
import { isRefusedOption } from '../plan-machine.js';
import { Node } from './api/node.js';
import { parseRejectedEntries } from './applying/rejections.js';
import type { Consensus } from './consensus.js';
import { Host, type HostSettings } from './host.js';
import { LOCAL_OPTIONS, type AnyRelease, type ClusterNode, type NodeOptions, type Release } from './node-types.js';
import type { ReleaseOptions } from './releases/releases.js';
import { REAL_RUNTIME, RUNTIME, type Runtime } from './runtime.js';

/**
 * Opens a node of a replicated state machine. It applies the entries of a consensus library, takes commands whether it
 * leads or not, and as the leader fires timers, expires rows, runs effects and activates releases.
 *
 * @param options the definitions of a {@link Release}, and the {@link NodeOptions}
 * @returns the node, without waiting for a leader: `run` and `read` do that
 * @throws (rejects) `DefinitionInvalid`; `SchemaIncompatible` if the definitions are not those of the active release;
 *   the errors of the folder and of the consensus library
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { openNode } from 'memoir/fsm';
 * import { localCluster } from 'memoir/testing';
 *
 * const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const commands = { add: commandOn(tables)(t.string, (tx, id) => tx.jobs.insert({ id }).id) };
 * await using node = await openNode({ tables, commands, consensus: localCluster().member('n1') });
 * const { value } = await node.run('add', 'web');
 * console.log(value, await node.read((db) => db.jobs.size)); // web 1
 * ```
 */
export async function openNode<
  const S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  K extends Consensus,
  const E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
  const R extends AnyRelease | undefined = undefined,
>(options: Release<S, C, E, P> & NodeOptions<K, R>): Promise<ClusterNode<S & TablesOf<P>, C, E, K, R>> {
  const settings = settingsOf(options as unknown as AnyOptions);
  // The timers of the node outlive the request that may be opening it.
  const host = await detached(() => Host.open(settings));
  return new Node(host) as unknown as ClusterNode<S & TablesOf<P>, C, E, K, R>;
}

type AnyOptions = NodeOptions<Consensus, AnyRelease> &
  AnyRelease & { readonly edition?: unknown; readonly [RUNTIME]?: Runtime };

const NODE_OPTIONS: readonly string[] = [
  'consensus',
  'previous',
  'activation',
  'inactiveReads',
  'onDivergence',
  'log',
  'retain',
  'clockSkewMax',
  'staleAfterMs',
  'rejectEntries',
];

const RELEASE_OPTIONS = ['release', 'checksum', 'commands', 'record', 'subscriptions', 'skipBackfill', 'rebuild'];

/** Options of `createFsm` that cannot be set, because a node relies on their defaults. */
const FIXED_OPTIONS = ['onInvalid', 'contiguous', 'stateHash'];

function settingsOf(options: AnyOptions): HostSettings {
  if (typeof options !== 'object' || (options as unknown) === null)
    throw invalid('options', 'an object such as { tables, commands, consensus }', options);
  const {
    consensus,
    previous,
    log,
    retain,
    activation = 'automatic',
    inactiveReads = 'allow',
    onDivergence = 'continue',
    clockSkewMax = 10_000,
    staleAfterMs = 10_000,
  } = withEdition('node', options.edition, options);
  if (typeof (consensus as Partial<typeof consensus> | undefined)?.start !== 'function')
    throw invalid('consensus', 'hashicorpRaft({ … }) from memoir/raft, or another ConsensusPlan', consensus);
  if (previous !== undefined && (typeof previous !== 'object' || (previous as unknown) === null))
    throw invalid('previous', 'an object such as { release, tables, commands }', previous);
  if (!['automatic', 'manual'].includes(activation)) throw invalid('activation', "'automatic' or 'manual'", activation);
  if (!['continue', 'stop'].includes(onDivergence)) throw invalid('onDivergence', "'continue' or 'stop'", onDivergence);
  if (!['allow', 'refuse'].includes(inactiveReads))
    throw invalid('inactiveReads', "'allow' or 'refuse'", inactiveReads);
  for (const [name, ms] of Object.entries<unknown>({ clockSkewMax, staleAfterMs }))
    if (typeof ms !== 'number' || !(ms > 0)) throw invalid(name, 'a number of ms above 0', ms);
  if (log === undefined && retain !== undefined) throw invalid('retain', 'left out without `log`: use `keep`', retain);
  for (const release of [options, previous]) checkSubscriptions(release?.subscriptions, log !== undefined);
  const local = Object.fromEntries(Object.entries(options).filter(([name]) => isLocal(name)));
  return {
    plan: consensus,
    newest: releaseOptions(options, local),
    previous: previous && releaseOptions(previous, local),
    folder: log && { log, ...(retain !== undefined && { retain }) },
    leader: { activation, clockSkewMax, hasLineage: options.lineage !== undefined },
    inactiveReads,
    onDivergence,
    staleAfterMs,
    rejected: parseRejectedEntries(options.rejectEntries),
    runtime: options[RUNTIME] ?? REAL_RUNTIME,
    onError: options.onError ?? platform.onError,
  };
}

function checkSubscriptions(names: unknown, hasFolder: boolean): void {
  if (names === undefined) return;
  if (!Array.isArray(names) || !names.every((name) => typeof name === 'string' && name !== '' && name.isWellFormed()))
    throw invalid('subscriptions', 'a list of names', names);
  if (names.length > 0 && !hasFolder)
    throw invalid('log', 'a fileLog({ dir }), where `subscriptions` find their batches after a restart', undefined);
}

function isLocal(name: string): boolean {
  return (LOCAL_OPTIONS as readonly string[]).includes(name);
}

/** Drops the node's options from a release, because `previous` may be the old program's entire options object. */
function releaseOptions(given: AnyRelease, local: object): ReleaseOptions {
  const own = Object.entries(given).filter(([name]) => !NODE_OPTIONS.includes(name) && !isLocal(name));
  const fixed = own.find(([name]) => FIXED_OPTIONS.includes(name));
  if (fixed !== undefined) throw invalid(fixed[0], 'left out for a node', fixed[1]);
  const unknown = own.find(
    ([name]) => ![...RELEASE_OPTIONS, ...STORE_OPTIONS].includes(name) && !isRefusedOption(name, true),
  )?.[0];
  if (unknown !== undefined) throw unknownOption(unknown);
  return { ...Object.fromEntries(own), ...local } as unknown as ReleaseOptions;
}

function unknownOption(path: string): MemoirError {
  const ofStore = STORE_OPTIONS.filter((name) => !FIXED_OPTIONS.includes(name) && !isRefusedOption(name, true));
  const known = [...NODE_OPTIONS, ...RELEASE_OPTIONS, ...ofStore].join(', ');
  return new MemoirError('DefinitionInvalid', `${path}: unknown option: use ${known}`, { path });
}

function invalid(path: string, wanted: string, got: unknown): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} must be ${wanted}, got ${show(got)}`, { path });
}
