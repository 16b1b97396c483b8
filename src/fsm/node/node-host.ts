import {
  Cancellation,
  detached,
  MemoirError,
  messageOf,
  SerialQueue,
  unlessAborted,
  type Abort,
  type LogPlan,
} from '../../core/facade.js';
import {
  closeOnError,
  nodeFolderOf,
  prepareExclusiveLog,
  ReplicatedStore,
  SwappableLog,
  type CloseOptions,
  type SwappableLogParts,
} from '../../store/facade.js';
import { ANNOUNCEMENTS, type LocalConsensus } from './consensus.js';
import { Leadership } from './leader/leadership.js';
import { ClusterPositions } from './member/cluster-positions.js';
import { Freshness } from './member/freshness.js';
import { Health } from './member/health.js';
import { programOf, releaseIdOf, releaseStateOf } from './member/release.js';
import { Reporter } from './member/reporter.js';
import type { NodeSettings } from './node-settings.js';
import { NO_LEADER, REPLACE } from './refusals.js';
import { Appender } from './replication/appender.js';
import { Applier } from './replication/applier.js';
import { Compaction } from './replication/compaction.js';
import { FolderFollower } from './replication/folder-follower.js';
import { Fence, type ReplicatedState } from './replication/replicated-state.js';
import { Calls } from './requests/calls.js';
import { Forwarder } from './requests/forwarder.js';
import { ConfirmedReads } from './requests/reads.js';
import { respondTo } from './requests/respond.js';
import { Deadline, runtimeUntil, Wakeup, type Runtime } from './runtime.js';
import type { MemberStatus, NodeStatus } from './status-types.js';

import type { Subscription } from 'rxjs';
import { Upgrade } from './upgrade/upgrade.js';

/** The codes with which a store refuses the program itself, or finds its folder broken. They end the opening. */
const FATAL: readonly string[] = ['DefinitionInvalid', 'OptionInvalid', 'Damaged', 'FormatUnknown', 'LogRefused'];

/** How long `close` waits for the calls that are under way, in ms. */
const DRAIN_MS = 3000;

/** Has the state that the parts of a node share, and starts and stops them. They import it only as a type. */
export class NodeHost {
  readonly settings: NodeSettings;
  readonly runtime: Runtime;
  /** Distinguishes this process from earlier ones of the same member. */
  readonly process: string;
  readonly closed = new Cancellation();
  /** Notified when entries were applied, and when anything else here has changed. */
  readonly changed: Wakeup;
  /** Notified when the leader may answer differently, so that reports and refused requests are repeated early. */
  readonly askAgain: Wakeup;
  readonly freshness: Freshness;
  readonly fence = new Fence();
  readonly appender = new Appender(this);
  readonly applier = new Applier(this);
  readonly folder = new FolderFollower(this);
  readonly forwarder = new Forwarder(this);
  readonly reads = new ConfirmedReads(this);
  readonly reporter = new Reporter(this);
  readonly compaction = new Compaction(this);
  readonly health = new Health(this);
  readonly upgrade = new Upgrade(this);
  readonly positions: ClusterPositions;
  /** Serializes the work on the leader's copy of a history. */
  readonly copies = new SerialQueue();
  log!: SwappableLog;
  consensus!: LocalConsensus;
  isConnected = false;
  /** Undefined if the data do not fit this release. The node then still stores entries, and votes. */
  store: ReplicatedStore | undefined;
  /** The store also after it was given up. It then refuses all reads, and gets no batches. */
  opened!: ReplicatedStore;
  calls!: Calls;
  /** See `programOf`. */
  program = '';
  releaseId = '';
  /** Why there is no `store`. */
  unfit: MemoirError | undefined;
  /** The id of the leader; undefined if none is known. */
  leader: string | undefined;
  /** Aborts when that changes, or the node closes. */
  leaderChange = new Cancellation();
  /** Undefined unless this node leads. */
  leadership: Leadership | undefined;
  halted: MemoirError | undefined;
  /** The calls of the program that have not ended. */
  #openCalls = 0;
  /** True once new calls are refused. Effects and subscribers can still run commands until they have finished. */
  #isClosing = false;
  readonly #ended = new Cancellation();
  #background: Promise<unknown> | undefined;
  #announcements: Subscription | undefined;
  #closing: Promise<void> | undefined;

  private constructor(settings: NodeSettings) {
    this.settings = settings;
    this.runtime = runtimeUntil(this.#ended, settings.runtime);
    this.process = this.runtime.randomId();
    this.changed = new Wakeup(this.runtime);
    this.askAgain = new Wakeup(this.runtime);
    this.freshness = new Freshness(this.runtime, () => this.askAgain.notify());
    this.positions = new ClusterPositions(this);
  }

  static async open(settings: NodeSettings): Promise<NodeHost> {
    const host = new NodeHost(settings);
    await host.#openFolder();
    await closeOnError({ close: () => host.#stop() }, () => host.#start());
    return host;
  }

  get state(): ReplicatedState {
    return this.fence.state;
  }

  get isClosed(): boolean {
    return this.closed.aborted;
  }

  /** True from the moment that `close` refuses new calls. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  get isRunning(): boolean {
    return !this.isClosed && this.halted === undefined;
  }

  get isLeader(): boolean {
    return this.leadership !== undefined;
  }

  /** The index of the newest batch in the store. */
  get appliedIndex(): number {
    return this.opened.parts.log.head + this.opened.indexBase;
  }

  /** False before the first claim and during a recovery, while the lineage or the indexes may yet change. */
  get isReadable(): boolean {
    return this.state.term > 0 && this.state.isRecovered !== true;
  }

  /** True if the last leader that has prepared the data had the definitions, commands and `release` of this node. */
  get hasLogRelease(): boolean {
    return this.store?.hasLogRelease === true && (this.state.program ?? this.program) === this.program;
  }

  get members(): readonly MemberStatus[] {
    return this.leadership?.members.statuses() ?? this.reporter.acknowledged?.members ?? [];
  }

  /** What this node shows of itself, and tells the leader. */
  ownStatus(): Omit<NodeStatus, 'leader' | 'members'> {
    const { consensus, runtime, settings, appliedIndex } = this;
    const { nodeVersion } = runtime;
    const own = { id: consensus.id, ...(nodeVersion !== undefined && { nodeVersion }) };
    const release = { release: settings.release, releaseId: this.releaseId, releaseState: releaseStateOf(this) };
    return { ...own, ...this.health.status(), ...release, appliedIndex };
  }

  /** Resolves when the store has every batch that the cluster had committed before the call. */
  readonly sync = async (): Promise<void> => {
    using deadline = new Deadline(this.runtime);
    await this.reads.catchUp(deadline);
  };

  /** Resolves when the node has caught up once, has stopped, or the signal aborts. */
  async whenStarted(signal?: Abort): Promise<void> {
    await this.until(() => this.freshness.hasStarted, signal).catch(() => undefined);
  }

  /** @throws `LogRefused` if the data do not fit this release */
  openStore(): ReplicatedStore {
    if (this.store === undefined) throw this.unfit!;
    return this.store;
  }

  /** @throws `LogRefused` on another node, naming the leader */
  leading(): Leadership {
    if (this.leadership === undefined) throw this.notLeader();
    return this.leadership;
  }

  notLeader(): MemoirError {
    const message = `only the leader can do this, which is ${this.leader ?? 'not elected yet'}`;
    return this.halted ?? new MemoirError('LogRefused', message, { reason: 'NoLeader' });
  }

  /** Why the store takes no transactions; undefined if it does. */
  readonly refusal = (): MemoirError | undefined => {
    const { leadership } = this;
    if (leadership === undefined || this.halted !== undefined) return this.notLeader();
    return leadership.isWritable ? undefined : leadership.notReady();
  };

  /** What keeps this member from following its leader. It completes "…, because". */
  problem(): string | undefined {
    const failure = this.halted ?? this.unfit;
    if (failure !== undefined) return failure.message;
    if (!this.folder.isCurrent) return `it waits for the history: ${this.folder.problem ?? 'the copy is under way'}`;
    return this.leader === undefined ? NO_LEADER : undefined;
  }

  /** @throws `StoreClosed`; `LogRefused` if the node has halted */
  checkRunning(): void {
    if (this.isClosed) throw new MemoirError('StoreClosed', 'the node is closed');
    if (this.halted !== undefined) throw this.halted;
  }

  /** Waits until a condition holds. Resolves with false if the signal aborts first. @throws as `checkRunning` */
  async until(condition: () => boolean, signal: Abort | undefined): Promise<boolean> {
    for (;;) {
      this.checkRunning();
      if (condition()) return true;
      if (signal?.aborted === true) return false;
      await this.changed.next(signal);
    }
  }

  /** `close` waits for the call until `endCall`. @throws `StoreClosed` */
  beginCall(): void {
    if (this.#isClosing) throw new MemoirError('StoreClosed', 'the node is closed');
    this.#openCalls++;
  }

  endCall(): void {
    if (--this.#openCalls === 0 && this.#isClosing) this.changed.notify();
  }

  respond(request: Uint8Array): Promise<Uint8Array> {
    return respondTo(this, request);
  }

  report(error: unknown): void {
    try {
      this.settings.onError(error);
    } catch {
      // There is nowhere to report an error that `onError` itself throws.
    }
  }

  /** Wakes the calls that wait for this leader. Members in other processes find out by asking again. */
  announce(): void {
    this.consensus[ANNOUNCEMENTS]?.next();
    this.askAgain.notify();
    this.changed.notify();
  }

  /** Call it when the node has every entry that the leader had a moment ago. */
  onCaughtUp(): void {
    const hadStarted = this.freshness.hasStarted;
    if (this.folder.isStoreBehind) return this.folder.reloadIfBehind();
    if (!this.folder.isOfOtherLineage) {
      if (this.isReadable) this.freshness.confirm();
      if (!hadStarted) this.changed.notify();
      return;
    }
    const advice = 'To start a cluster from the data of a folder, pass it to node.restore() of the new leader';
    this.halt(new MemoirError('LineageChanged', `its folder is of another cluster. ${REPLACE}. ${advice}`));
  }

  /** @param at when the request was sent that the leader has answered with this entry */
  onLeaderEntry(entry: number, at: number): void {
    if (entry === 0) return;
    // A folder that is ahead of the log is no reason to wait, but one of another cluster is.
    const { isOfOtherLineage, isStoreBehind } = this.folder;
    if ((this.state.entry >= entry && isOfOtherLineage) || isStoreBehind) this.sync().catch(() => undefined);
    this.freshness.onLeaderIndex(entry, at);
    this.onProgress();
  }

  /** Call it when entries were applied, or the folder has got batches. */
  onProgress(): void {
    const { freshness, folder, state } = this;
    if (folder.isCurrent && !folder.isOfOtherLineage && !folder.isStoreBehind) freshness.onApplied(state.entry);
    this.positions.mirror();
    this.changed.notify();
  }

  halt(cause: unknown): void {
    if (!this.isRunning) return;
    this.halted = new MemoirError('LogRefused', `this node has halted: ${messageOf(cause)}`, {
      reason: 'NodeHalted',
      cause,
    });
    this.leadership?.onFenced();
    this.#giveUpCalls('this node has halted');
    this.report(this.halted);
  }

  /** Stops the store of a node whose release cannot read the data. */
  giveUpStore(cause: unknown): void {
    const message = `the data do not fit the release of this node, which only stores them now: ${messageOf(cause)}`;
    this.unfit = new MemoirError('LogRefused', message, { reason: 'ReleaseDiffers', cause });
    this.leadership?.onFenced();
    this.opened.fail(this.unfit);
    this.store = undefined;
    this.changed.notify();
    // The last old node of a deploy can get the first batches of the new release while it closes.
    if (!this.#isClosing) this.report(this.unfit);
  }

  close(options?: CloseOptions): Promise<void> {
    this.#closing ??= this.#handOver(options).finally(() => this.#stop());
    return this.#closing;
  }

  async #openFolder(): Promise<void> {
    const { plan } = this.settings;
    this.log = await SwappableLog.open(this.#logParts(plan));
    await closeOnError(this.log, async () => {
      await this.upgrade.load();
      try {
        await this.#openStore(false);
      } catch (error) {
        if (!(error instanceof MemoirError) || FATAL.includes(error.code)) throw error;
        // The batches and releases that this node has missed may make the data fit, so it tries again after them.
        await this.log.reopen();
        await this.#openStore(true);
      }
    });
  }

  #logParts(plan: LogPlan): SwappableLogParts {
    const settings = this.settings.forStore();
    return {
      files: nodeFolderOf(plan),
      replicate: (bodies, schema) => this.appender.appendGroup(bodies, schema),
      prepare: (folder) => prepareExclusiveLog(settings, folder, plan),
      onFailure: (error) => this.halt(error),
    };
  }

  async #openStore(isPlaceholder: boolean): Promise<void> {
    const { refusal, sync, positions: subscriptions, settings, log } = this;
    const cluster = {
      refusal,
      sync,
      subscriptions,
      term: () => this.state.term,
      whenStarted: () => this.#whenFollowing(),
      whenWritable: () => this.until(() => this.leadership?.isWritable === true, undefined),
    };
    this.opened = await ReplicatedStore.open(settings.forStore(), log, settings.plan, cluster, isPlaceholder);
    this.store = this.opened;
    this.calls = new Calls(this, this.store);
    this.program = programOf(settings.release, this.store.parts);
    this.releaseId = releaseIdOf(this.program, this.store.parts);
  }

  /** A store that the data do not fit never starts its subscriptions. */
  async #whenFollowing(): Promise<void> {
    await this.until(() => this.freshness.hasStarted && this.store !== undefined, undefined).catch(() => undefined);
  }

  async #start(): Promise<void> {
    const { applier } = this;
    this.consensus = await this.settings.consensus.start({
      apply: (entries) => detached(() => applier.apply(entries)),
      snapshot: () => applier.snapshot(),
      restore: (source) => detached(() => applier.restore(source)),
      respond: (request) => this.respond(request),
      onLeader: (leader) => detached(() => this.#onLeader(leader)),
      onFailure: (error) => {
        this.#onLeader(undefined);
        this.halt(error);
      },
    });
    this.isConnected = true;
    this.opened.parts.feed.add({ end: () => this.halt('its store was closed. Close the node instead') });
    this.#announcements = this.consensus[ANNOUNCEMENTS]?.subscribe(() => this.askAgain.notify());
    this.#onLeader(this.leader);
    this.#background = Promise.all([this.reporter.run(), this.compaction.run()]);
    void this.health.watch();
    void this.opened.consumers.run();
  }

  #onLeader(id: string | undefined): void {
    this.leader = id;
    if (!this.isConnected || this.isClosed) return;
    this.reporter.current = undefined;
    this.leaderChange.abort();
    this.leaderChange = new Cancellation();
    this.leadership?.end();
    this.leadership = id === this.consensus.id ? new Leadership(this) : undefined;
    void this.leadership?.run();
    this.askAgain.notify();
    this.changed.notify();
  }

  #giveUpCalls(why: string): void {
    this.appender.fail(new MemoirError('OutcomeUnknown', why));
    this.forwarder.giveUp(why);
    this.changed.notify();
    this.askAgain.notify();
  }

  /** Finishes the work that needs the cluster. The node is still a running member, and can be elected meanwhile. */
  async #handOver(options: CloseOptions | undefined): Promise<void> {
    const { store, consensus } = this;
    await store?.finishDeliveries(options);
    this.#isClosing = true;
    using deadline = new Deadline(this.runtime, { timeoutMs: DRAIN_MS });
    while (this.#openCalls > 0 && this.leader !== undefined && !deadline.aborted) await this.changed.next(deadline);
    const { leadership } = this;
    if (leadership === undefined) return;
    leadership.end();
    if (store !== undefined)
      await unlessAborted(store.drain(), deadline, () => this.notLeader()).catch(() => undefined);
    // If this fails, the others elect a leader after their timeout.
    if (leadership.members.voters.some(({ id, isReachable }) => isReachable && id !== consensus.id))
      await consensus.transferLeadership().catch(() => undefined);
  }

  async #stop(): Promise<void> {
    // A closed node ignores elections, so it cannot become the leader again.
    this.closed.abort();
    this.leaderChange.abort();
    this.leadership?.end();
    this.leadership = undefined;
    this.#giveUpCalls('the node was closed');
    this.#announcements?.unsubscribe();
    try {
      if (this.isConnected) await this.consensus.close();
    } finally {
      await Promise.allSettled([this.#background, this.applier.whenIdle(), this.folder.whenIdle()]);
      await this.copies.whenIdle();
      await this.opened
        .close()
        .finally(() => this.log.close())
        .finally(() => this.#ended.abort());
    }
  }
}
