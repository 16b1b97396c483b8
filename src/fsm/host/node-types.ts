import type { AnswerOf, Commands, InputOf, RecordingOptions } from '../../features/commands/command-types.js';
import type { EventSchemas, LogPlan, NoEvents, Tables } from '../../core/facade.js';
import type { User } from '../../features/sessions/caller.js';
import type {
  CheckableStore,
  ForkMethod,
  Keep,
  CloseOptions,
  NamedConsumerMethods,
  Projection,
  ReadableStore,
  StoreEffects,
  StoreOptions,
  TablesOf,
} from '../../store/facade.js';
import type { FsmOptions } from '../fsm-options.js';
import type { Fsm, WaitOptions, Watched } from '../types.js';
import type { Consensus, ConsensusPlan } from './consensus.js';
import type { CorrectionMethods } from './correction-types.js';
import type { NodeEraseMethod, NodeRepairMethod } from './erasure-types.js';
import type { NodeStatus } from './status-types.js';

/** The options of a state machine that each node chooses for itself, for all releases. */
export const LOCAL_OPTIONS = [
  'keep',
  'history',
  'mode',
  'onError',
  'checkPurity',
  'scrub',
  'lineage',
  'environment',
] as const;

type LocalOption = (typeof LOCAL_OPTIONS)[number];

/** The definitions that all nodes must share: tables, commands, and the other options that decide an outcome. */
export interface Release<
  S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  E extends EventSchemas = NoEvents,
  P extends readonly Projection[] = readonly [],
>
  extends
    Omit<FsmOptions<S, C, E, P>, LocalOption | 'previous' | 'contiguous' | 'stateHash' | 'onInvalid'>,
    Pick<StoreOptions<S, E>, 'effects' | 'retired'> {
  /** The number of the release, from 1. Raise it when tables, commands or their handlers change. Default: 1. */
  readonly release?: number;
  /**
   * Identifies the code of the release, for example by a hash of its files. Nodes with different checksums for one
   * number do not run together. It is compared only if both sides have one. Default: none.
   *
   * A node with another checksum then delays the activation. After the activation, it refuses to start or halts: deploy
   * its changes under the next number, with the active release as `previous`.
   */
  readonly checksum?: string | undefined;
  /**
   * Records each command of `node.run` and of a server in its batch, so that it can be replayed. This option, and
   * `omit` and `personal` of the commands, can then change only with a release. Default: false.
   */
  readonly record?: boolean | RecordingOptions<User & Readonly<Record<string, unknown>>>;
  /**
   * The names of the subscriptions that belong to the cluster. Call `node.store.changes({ name })` on every node: the
   * leader delivers, and the position is replicated. All nodes need `log`. Default: none, so names are local to a node.
   *
   * A new leader can repeat the last messages. An added name waits for the activation, and continues where a local
   * subscription of that name stopped. If there was none, it needs `from` or `initial`, or fails on the leader.
   * `from: 'now'` starts at the activation that added the name, whenever the nodes subscribe. A removed name becomes
   * local: delete it on each node.
   */
  readonly subscriptions?: readonly string[];
  /**
   * The names of projections with `from: 'log'` that are new, have another `version`, or read a rebuilt one. They keep
   * their rows, and apply to the batches after the activation. Default: none.
   *
   * Reopen the read-only stores on a node's folder afterwards.
   */
  readonly skipBackfill?: readonly string[];
  /**
   * Lets the leader build the new and changed projections with `from: 'log'` after the activation. Until then, they and
   * their readers throw `ProjectionStale`. The leader needs a `log` with the whole history. Default: none, so a cluster
   * with data refuses such a projection, unless `skipBackfill` names it.
   *
   * Live queries and commands that read such a projection wait for it, as on a store. To keep their order, the calls of
   * `run` on one node are proposed one at a time meanwhile, as are the commands of one user. `node.status().rebuilds`
   * shows the `problem` of a build, such as its size. If a new leader lacks the history, transfer the leadership. If no
   * node has it, deploy with `skipBackfill` and without `rebuild`; the rows then lack the batches in between.
   */
  readonly rebuild?: 'online';
}

/** The definitions of a release, without their types. */
export interface AnyRelease {
  readonly release?: number;
  readonly subscriptions?: readonly string[];
  readonly tables: Tables;
  readonly commands: object;
}

/** The options of `openNode` in addition to those of its {@link Release}. */
export interface NodeOptions<
  K extends Consensus = Consensus,
  R extends AnyRelease | undefined = undefined,
> extends Pick<FsmOptions<Tables, Commands<Tables>>, Exclude<LocalOption, 'lineage' | 'environment'>> {
  /** The node of the consensus library: `hashicorpRaft({ … })` from `memoir/raft`, or an adapter of yours. */
  readonly consensus: ConsensusPlan<K>;
  /**
   * The release that the cluster runs until all members have this one. Wait a minute after an activation before you add
   * a node that lacks it. The cluster remembers the aliases, defaults and drops of each activation, but later releases
   * must keep the `migrate` steps to read the past. To move rows to another table, keep both tables in one release,
   * with a command that moves them. Default: none.
   *
   * A release that memoir 0.12 or earlier has activated can only be `previous`. It may keep that version's options,
   * and its own `previous`, which a node needs if its folder or the replicated log is from before that activation.
   */
  readonly previous?: R;
  /** `automatic`: as soon as all members have the release. `manual`: by `node.activate()`. Default: `automatic`. */
  readonly activation?: 'automatic' | 'manual';
  /**
   * The folder in which the node keeps its state and history: `fileLog({ dir })` from `memoir/log/file`. Without it,
   * each start begins at the newest snapshot of the consensus library. Default: none.
   */
  readonly log?: LogPlan;
  /** How much history the folder retains. Default: all. */
  readonly retain?: Keep;
  /** For a cluster that ran `createFsm` with a `lineage`: the same value. Default: the cluster chooses one. */
  readonly lineage?: string;
  /**
   * Where the cluster runs, such as `production`. In a copy that is opened under another name, effects wait. Default:
   * none.
   */
  readonly environment?: string;
  /**
   * A leader steps down if its clock differs from those of the majority by more than this, in ms. With one of three
   * nodes down, the other two must agree. Default: 10,000.
   */
  readonly clockSkewMax?: number;
  /**
   * How far the node may be behind the leader before it counts as `stale`, in ms. With `Infinity`, its server answers
   * reads without a majority. Default: 10,000.
   */
  readonly staleAfterMs?: number;
  /**
   * What a node does when its state may be wrong. Default: `stop-disputed`.
   *
   * - `stop-disputed`: a node that has diverged from the majority, or whose state is `disputed`, refuses `run`, `read`
   *   and `watch`, pauses its effects and named subscriptions, and is `stale`. See `ClusterDispute`.
   * - `stop`: only a node that has diverged from the majority stops.
   * - `continue`: it answers from its own state.
   */
  readonly onDivergence?: 'continue' | 'stop' | 'stop-disputed';
  /**
   * Entries that halt all nodes, as `index:term`, separated by commas. Their commands are rejected without running,
   * once every member has this setting, and unless one has applied them. Default: the variable `MEMOIR_REJECT_ENTRIES`.
   *
   * A handler that overflows the stack halts its node, because another node might succeed. The error names the entry.
   * One that exhausts the memory or hangs does so at every start: after two such ends, the next start reports
   * `EntryUnfinished`, with the setting. Restart every member with it, and remove those that cannot start. Unset it
   * once all are `running`. If any member has applied the entry, replace the halted nodes instead.
   */
  readonly rejectEntries?: string | undefined;
}

/** Options of the calls of a node that need the leader. */
export interface RequestOptions extends WaitOptions {
  /**
   * How long to wait for a leader and for its answer, in ms. Default: 10,000; for `activate`, `deleteHistory` and
   * `restore`, 60,000. The default of 10,000 starts again after an activation, for up to five minutes in all.
   */
  readonly timeoutMs?: number;
}

/** Options of `node.run`. */
export interface NodeRunOptions extends RequestOptions {
  /**
   * Makes the call safe to repeat for 24 hours, on any node: a repetition gets the first result, `Rejection` or refused
   * write, with `repeated: true`. After any other error, it runs the command again. Needs `sessionTables()`, and a
   * result that is plain data. Default: none.
   */
  readonly id?: string;
}

/** Options of `node.watch`. */
export interface NodeWatchOptions extends WaitOptions {
  /** The `index` of the caller's last result. Default: none, so `watch` answers as `read` does. */
  readonly since?: number | undefined;
  /** The `lineage` of that result. Default: none, so `since` is taken as an index of the current lineage. */
  readonly lineage?: string | undefined;
  /**
   * How long to wait for a change or for the leader, in ms; `Infinity` waits forever. With 0, a node that needs the
   * leader still waits for it, as `read` does by default. Default: 10,000.
   */
  readonly timeoutMs?: number;
}

/** Options of `node.deleteHistory`. */
export interface DeleteHistoryOptions extends RequestOptions {
  /**
   * First waits until the named subscribers of all members have acknowledged the batches. If the time is up, nothing is
   * deleted, and the error names them. Default: false.
   */
  readonly waitForSubscribers?: boolean;
}

/** The options of `node.restore`. */
export interface NodeRestoreOptions extends RequestOptions {
  /**
   * False restores only the state of a backup folder. Its events and past states are lost, and subscriptions need a
   * seek. A node without `log` requires that, and so does a damaged history. Default: true for a folder.
   */
  readonly keepHistory?: boolean;
  /** Restores during a dispute even if the backup lacks commands that the cluster has accepted. Default: false. */
  readonly force?: boolean;
}

/** What a command has returned, and where its entry is. */
export interface Committed<A> {
  readonly value: A;
  /** The index of its entry in the replicated log. */
  readonly index: number;
  /** The offset of its batch in the store. */
  readonly offset: number;
  /**
   * Set if an earlier call with the same `id` has run the command. The `value` is from then, but `index` and `offset`
   * are new, so a fencing token belongs in the value. A command that the node itself proposes again is not marked.
   */
  readonly repeated?: true;
}

/** Runs the commands of one release, and reads its tables. */
export interface ReleaseMethods<S extends Tables, C extends Commands<S, E>, E extends EventSchemas = NoEvents> {
  /**
   * The read-only store. It can be behind the leader's. Its subscriptions continue when a release is activated. Like
   * `read`, it throws `LogRefused` for a table that differs in the active release. A subscription to such a table waits
   * for the activation instead.
   */
  readonly store: CheckableStore<S, E, true> & ForkMethod<S, E> & NamedConsumerMethods;
  /**
   * Runs a command on all nodes, once, and resolves when this node has applied it. If the leader changes meanwhile, the
   * node finds out whether the command was committed, and proposes it again if it was not. While another
   * release is active, its handler runs the command, if the `version` is the same and the schemas give equal inputs.
   * @throws (rejects) the `Rejection` of the command, or one with the code of the error that it has thrown;
   *   `RowInvalid` for an invalid input; `LogRefused` if the command was not run; `OutcomeUnknown` if it may have been;
   *   `ProjectionStale` if it was not run, because a rebuild has failed or has outlasted the timeout
   */
  run<N extends keyof C & string>(
    name: N,
    input: InputOf<C[N]>,
    options?: NodeRunOptions,
  ): Promise<Committed<AnswerOf<Pick<C, N>>>>;
  /**
   * A linearizable read: the query sees every command that any node has answered before this call.
   * @throws (rejects) `LogRefused` if no leader answers in time, this node has halted, or the query reads a table that
   *   differs in the active release; what the query throws
   */
  read<A>(query: (view: ReturnType<ReadableStore<S, E>['now']>) => A, options?: RequestOptions): Promise<A>;
}

/** The blocking query of a node. */
export interface NodeWatchMethod<S extends Tables, E extends EventSchemas = NoEvents> {
  /**
   * A blocking query, as in Consul: resolves as soon as the result differs from that at `since`, or when the time is
   * up. Begin without `since`, to get a confirmed state. Then pass the `index` and the `lineage` of each answer to the
   * next call, on any node. `since: 0` takes whatever state this node has.
   *
   * Within a lineage, the answer is never older than `since`. A node that has not reached `since` answers as `read`
   * does. One that has reached it does not ask the leader, so it can lag.
   *
   * A restore or a recovery can reuse indexes, so a caller with another `lineage` does not wait for a change. If the
   * node does not know that lineage, it first catches up as `read` does, since it may be the one that is behind.
   *
   * It can resolve early with the same result. It does so if an activation, an erasure or a repair has come after
   * `since`, and a waiting one also at a restore or a recovery. A result that is compared by identity, such as a URL,
   * counts as changed if any entry was applied between `since` and the call.
   *
   * @throws (rejects) the errors of `read`; `WaitAborted`, `StoreClosed`, `OffsetInvalid`
   */
  watch<A>(query: (view: ReturnType<ReadableStore<S, E>['now']>) => A, options?: NodeWatchOptions): Promise<Watched<A>>;
}

type MethodsOf<R> = R extends { readonly tables: infer S extends Tables; readonly commands: infer C }
  ? WithCommands<
      S & (R extends { readonly projections: infer P extends readonly Projection[] } ? TablesOf<P> : unknown),
      C,
      R extends { readonly events: infer E extends EventSchemas } ? E : NoEvents
    >
  : never;

type WithCommands<S extends Tables, C, E extends EventSchemas> =
  C extends Commands<S, E> ? ReleaseMethods<S, C, E> & NodeWatchMethod<S, E> : never;

/** A node of a replicated state machine, as `openNode` returns it. */
export interface ClusterNode<
  S extends Tables,
  C extends Commands<S, E>,
  E extends EventSchemas = NoEvents,
  K extends Consensus = Consensus,
  R extends AnyRelease | undefined = undefined,
>
  extends
    ReleaseMethods<S, C, E>,
    CorrectionMethods<S, E>,
    NodeEraseMethod<S>,
    NodeRepairMethod,
    NodeWatchMethod<S, E>,
    Pick<Fsm<S, C, E>, 'appliedIndex' | 'offsetOf' | 'indexOf' | 'waitFor' | 'stateHash'>,
    AsyncDisposable {
  /** The node of the consensus library, for example to remove a member. */
  readonly consensus: K;
  /** The tables and commands of the `previous` release, while the cluster still runs that one; undefined afterwards. */
  readonly previous: MethodsOf<R> | undefined;
  /**
   * Lists and controls the deliveries of effects, on any node. A leader that steps down aborts the `signal` of its
   * handlers. Closing a node, or activating a release, gives them 200 ms to finish. If an effect that a release removes
   * is always busy, give `previous` handlers that do nothing.
   */
  readonly effects: StoreEffects;
  status(): NodeStatus;
  /**
   * Resolves when the node has caught up, its own release is active, and it has the repairs of the scrub that commands
   * wait for. In a rolling upgrade, that is only after the last member has the release.
   * @throws (rejects) `WaitAborted`, `StoreClosed`; `LogRefused` if the node halts
   */
  waitForRelease(options?: WaitOptions): Promise<void>;
  /**
   * Like `waitForRelease`, but also waits until this node has the projections that `rebuild: 'online'` builds.
   * @throws (rejects) `ProjectionStale` if a build has failed, or the leader lacks the history
   */
  waitForRebuilds(options?: WaitOptions): Promise<void>;
  /**
   * Activates the release of this node, and resolves when it is active here. The leader tests the conversion
   * first, so commands wait up to twice as long as it takes to write and load a snapshot. Live queries and
   * streams continue, unless they name what the release lacks. Nothing is converted if the release shares all its
   * definitions but the commands with `previous`, as the same objects.
   * @throws (rejects) `LogRefused` if after 5 s a member lacks the release, or is down; `SchemaIncompatible` if the
   *   state cannot be converted. The previous release then stays active. `OutcomeUnknown` if the time is up, or
   *   this node halts meanwhile.
   */
  activate(options?: RequestOptions): Promise<void>;
  /**
   * Deletes the history before an entry on every member: from memory, from the folder, and from the log and snapshots
   * of the consensus library. Resolves when all have done so. raftd rewrites its log file for this, so that no free
   * page keeps the bytes, and takes no entries meanwhile.
   *
   * If a member is down, the call times out, and that member deletes when it returns. A backup is rewritten at its next
   * update. Without `waitForSubscribers`, a subscriber that lags loses its events.
   *
   * @throws (rejects) `WaitAborted`, on timeout, naming the members that are not done. They finish later.
   *   `OutcomeUnknown` if this node halts meanwhile.
   */
  deleteHistory(before: number, options?: DeleteHistoryOptions): Promise<void>;
  /**
   * Replaces the state of the cluster by a backup, under a new lineage. Call it on the leader. If that fails meanwhile,
   * repeat it on the next one: if only one node received the backup, it reports `NodeStale`, or halts.
   *
   * All nodes get the history of a backup folder, and the cluster's subscriptions continue from their positions in it.
   * The call waits until the reachable members have copied it. A snapshot has no history.
   *
   * From a single store, timers, due deliveries and the positions of names in `subscriptions` carry over; transaction
   * ids do not. Stop that store first, and afterwards resume each effect with `from: 'earliest'`.
   *
   * @param backup the bytes of a snapshot, or `fileLog({ dir })` for the folder or backup of a node, or of a single
   *   store with the same definitions. The offsets of that store's batches serve as their indexes
   * @throws (rejects) `LogRefused` on another node; `Damaged`; `SchemaIncompatible` if this node lacks its release;
   *   `OptionInvalid` if it cannot keep the history; `OutcomeUnknown` if no leader confirms the restore
   */
  restore(backup: Uint8Array | AsyncIterable<Uint8Array> | LogPlan, options?: NodeRestoreOptions): Promise<void>;
  /** Says that the cluster belongs to the `environment` of this node. Effects then wait for `effects.resume`. */
  confirmEnvironment(options?: RequestOptions): Promise<void>;
  /** With `handover`, leaves the backlog of subscriptions to the next process. */
  close(options: CloseOptions | undefined): Promise<void>;
  /**
   * Hands over the leadership, if this node has it, and stops the node. It stays a member. Afterwards the node has no
   * timer or open file, even if the call rejects.
   */
  close(): Promise<void>;
}
