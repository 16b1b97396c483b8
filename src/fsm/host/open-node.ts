import type { Commands } from '../../features/commands/command-types.js';
import {
  detached,
  MemoirError,
  platform,
  show,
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
import { unrecordedOptions, withoutOldOptions } from './releases/previous-release.js';
import type { ReleaseOptions } from './releases/releases.js';
import { REAL_RUNTIME, RUNTIME, type Runtime } from './runtime.js';

/**
 * Opens a node of a replicated state machine. It applies the entries of a consensus library, takes commands whether it
 * leads or not, and as the leader fires timers, expires rows, runs effects and activates releases.
 *
 * Each command becomes one batch, even if rejected. Projections are updated as part of each entry. To read their tables
 * in a command, pass those tables to `commandOn`, too. `checkPurity: { every: 100 }` runs every hundredth command
 * twice, in production too, and halts if the results differ. A handler that catches errors must rethrow a stack
 * overflow, because another node may have a larger stack. `isStackFull(error)` recognizes one.
 *
 * When you enable `streamsAsState` in a running cluster, earlier events are copied from the leader, so the leader
 * should have the longest history. Commands that need missing events are rejected.
 *
 * The leader sets the time of each command, fires timers, and deletes expired rows. If you pass `events` and `effects`
 * to `openNode`, it also runs the effects. Their handlers write with `node.run`, and `node.effects` controls deliveries
 * from any node. A new leader repeats, with the same keys, the deliveries whose outcome the last leader has not stored.
 *
 * A node halts if it cannot write its folder, if raftd dies, or if it cannot apply an entry.
 *
 * Keep many calls in flight: concurrent commands share a disk sync, and reads share a request to the leader. A node
 * sends up to 1,024 commands at a time. The others wait, which counts towards their `timeoutMs`, so raise that for an
 * import.
 *
 * With `log`, backups, SQL and the inspector can read the node's folder while it runs. They can miss the newest
 * batches, which reach the folder after their commands have returned. A crash loses none, since Raft's log has them. A
 * new node, or one that has missed more than `entriesKept` entries, copies the missing history from the leader before
 * it is `running`. Its streams and backups continue. If the leader lacks those batches or has no folder, the node loses
 * its older history, with the warning `HistoryIncomplete`. So give all nodes a folder and the same `retain`. A new node
 * copies the leader's rows, too. If the new node or the leader has no folder, the new node reruns the commands in
 * Raft's log instead.
 *
 * Until an activation, if the release adds an optional input field, only calls that set it are refused. A table stays
 * readable if it only gets an index, an enum value, or an optional field without a default. If the activation overtakes
 * a read of `node.previous`, that read gets `ReleaseInactive`: repeat it on `node`. A follower converts only after the
 * leader has, so its writes wait about twice as long.
 *
 * To roll back to a backup, deploy `activation: 'manual'`, restore a backup of the previous release, and then deploy
 * its program. In a rollback by a newer release:
 *
 * - A table that returns to an earlier definition is checked row by row, so a new enum value prevents the rollback only
 *   while a row has it. If a row has ever had it, keep the value: erasures, rebuilds and reads of the past fail where
 *   they reach it. If a table keeps a newer field, keep its newer enum values, too.
 * - Timers and deliveries are parked if the rollback lacks their event type, command, handler or `repeats`. They resume
 *   when a release has those again.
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

type AnyOptions = NodeOptions<Consensus, AnyRelease> & AnyRelease & { readonly [RUNTIME]?: Runtime };

const NODE_OPTIONS: readonly string[] = [
  'consensus',
  'previous',
  'activation',
  'onDivergence',
  'log',
  'retain',
  'clockSkewMax',
  'staleAfterMs',
  'rejectEntries',
];

const RELEASE_OPTIONS = ['release', 'checksum', 'subscriptions', 'skipBackfill', 'rebuild'];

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
    onDivergence = 'stop-disputed',
    clockSkewMax = 10_000,
    staleAfterMs = 10_000,
  } = options;
  if (typeof (consensus as Partial<typeof consensus> | undefined)?.start !== 'function')
    throw invalid('consensus', 'hashicorpRaft({ … }) from memoir/raft, or another ConsensusPlan', consensus);
  if (previous !== undefined && (typeof previous !== 'object' || (previous as unknown) === null))
    throw invalid('previous', 'an object such as { release, tables, commands }', previous);
  if (previous !== undefined && !('commands' in previous)) {
    const move = 'To keep the `previous` of createFsm, pass `release: 2, previous: { ...definitions, ...previous }`';
    throw new MemoirError('DefinitionInvalid', `previous must be a whole release. ${move}`, { path: 'previous' });
  }
  if (!['automatic', 'manual'].includes(activation)) throw invalid('activation', "'automatic' or 'manual'", activation);
  if (!['continue', 'stop', 'stop-disputed'].includes(onDivergence))
    throw invalid('onDivergence', "'continue', 'stop' or 'stop-disputed'", onDivergence);
  for (const [name, ms] of Object.entries<unknown>({ clockSkewMax, staleAfterMs }))
    if (typeof ms !== 'number' || !(ms > 0)) throw invalid(name, 'a number of ms above 0', ms);
  if (log === undefined && retain !== undefined) throw invalid('retain', 'left out without `log`: use `keep`', retain);
  for (const release of [options, previous]) checkSubscriptions(release?.subscriptions, log !== undefined);
  const local = Object.fromEntries(Object.entries(options).filter(([name]) => isLocal(name)));
  return {
    plan: consensus,
    newest: releaseOptions(options, local),
    previous: previousOptions(previous, local),
    superseded: previousOptions((previous as Partial<AnyOptions> | undefined)?.previous, local),
    folder: log && { log, ...(retain !== undefined && { retain }) },
    leader: { activation, clockSkewMax, hasLineage: options.lineage !== undefined },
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

function previousOptions(given: AnyRelease | undefined, local: object): ReleaseOptions | undefined {
  return given && { ...releaseOptions(withoutOldOptions(given), local), ...unrecordedOptions(given) };
}

/** Drops the node's options from a release, because `previous` may be the old program's entire options object. */
function releaseOptions(given: AnyRelease, local: object): ReleaseOptions {
  const isKnown = (name: string): boolean => [...RELEASE_OPTIONS, ...STORE_OPTIONS].includes(name);
  // An undefined `idWindow` or `drop` replaces the default of a machine, and all members must agree on that.
  const own = Object.entries(given)
    .filter(([name]) => !NODE_OPTIONS.includes(name) && !isLocal(name))
    .filter(([name, value]) => value !== undefined || (isKnown(name) && !FIXED_OPTIONS.includes(name)));
  const fixed = own.find(([name]) => FIXED_OPTIONS.includes(name));
  if (fixed !== undefined) throw invalid(fixed[0], 'left out for a node', fixed[1]);
  const unknown = own.find(([name]) => !isKnown(name) && !isRefusedOption(name, true))?.[0];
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
