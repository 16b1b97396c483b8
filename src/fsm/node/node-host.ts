import { Cancellation, detached, MemoirError, messageOf, unlessAborted, type LogPlan } from '../../core/facade.js';
import {
  closeOnError,
  nodeFolderOf,
  prepareExclusiveLog,
  ReplicatedStore,
  SwappableLog,
  type CloseOptions,
  type SwappableLogParts,
} from '../../store/facade.js';
import { ANNOUNCEMENTS } from './consensus.js';
import { Leadership } from './leader/leadership.js';
import { ClusterPositions } from './member/cluster-positions.js';
import { Health } from './member/health.js';
import { programOf, releaseIdOf, releaseStateOf } from './member/release.js';
import { Reporter } from './member/reporter.js';
import type { NodeSettings } from './node-settings.js';
import { NodeState } from './node-state.js';
import { NO_LEADER, REPLACE } from './refusals.js';
import { Appender } from './replication/appender.js';
import { Applier } from './replication/applier.js';
import { Compaction } from './replication/compaction.js';
import { FolderFollower } from './replication/folder-follower.js';
import { Calls } from './requests/calls.js';
import { Forwarder } from './requests/forwarder.js';
import { ConfirmedReads } from './requests/reads.js';
import { respondTo } from './requests/respond.js';
import { Deadline } from './runtime.js';
import type { MemberStatus, NodeStatus } from './status-types.js';

import type { Subscription } from 'rxjs';
import { Upgrade } from '../upgrade/upgrade.js';

/** The codes with which a store refuses the program itself, or finds its folder broken. They end the opening. */
const FATAL: readonly string[] = ['DefinitionInvalid', 'OptionInvalid', 'Damaged', 'FormatUnknown', 'LogRefused'];

/** How long `close` waits for the calls that are under way, in ms. */
const DRAIN_MS = 3000;

/** Makes the parts of a node, connects them, and starts and stops them. None of them knows this class. */
export class NodeHost extends NodeState {
  readonly appender = new Appender(this);
  readonly applier = new Applier(this);
  readonly folder = new FolderFollower(this);
  readonly forwarder = new Forwarder(this);
  readonly reads = new ConfirmedReads(this);
  readonly reporter = new Reporter(this);
  readonly compaction = new Compaction(this);
  readonly health = new Health(this);
  readonly upgrade = new Upgrade(this);
  readonly positions = new ClusterPositions(this);
  calls!: Calls;
  /** Undefined unless this node leads. */
  leadership: Leadership | undefined;
  /** The calls of the program that have not ended. */
  #openCalls = 0;
  /** True once new calls are refused. Effects and subscribers can still run commands until they have finished. */
  #isClosing = false;
  #background: Promise<unknown> | undefined;
  #announcements: Subscription | undefined;
  #closing: Promise<void> | undefined;

  static async open(settings: NodeSettings): Promise<NodeHost> {
    const host = new NodeHost(settings);
    await host.#openFolder();
    await closeOnError({ close: () => host.#stop() }, () => host.#start());
    return host;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  get isLeader(): boolean {
    return this.leadership !== undefined;
  }

  get members(): readonly MemberStatus[] {
    return this.leadership?.members.statuses() ?? this.reporter.acknowledged?.members ?? [];
  }

  ownStatus(): Omit<NodeStatus, 'leader' | 'members'> {
    const { consensus, runtime, settings, appliedIndex } = this;
    const { nodeVersion } = runtime;
    const own = { id: consensus.id, ...(nodeVersion !== undefined && { nodeVersion }) };
    const release = { release: settings.release, releaseId: this.releaseId, releaseState: releaseStateOf(this) };
    return { ...own, ...this.health.status(), ...release, appliedIndex };
  }

  readonly sync = async (): Promise<void> => {
    using deadline = new Deadline(this.runtime);
    await this.reads.catchUp(deadline);
  };

  /** @throws `LogRefused` on another node, naming the leader */
  leading(): Leadership {
    if (this.leadership === undefined) throw this.notLeader();
    return this.leadership;
  }

  readonly refusal = (): MemoirError | undefined => {
    const { leadership } = this;
    if (leadership === undefined || this.halted !== undefined) return this.notLeader();
    return leadership.isWritable ? undefined : leadership.notReady();
  };

  problem(): string | undefined {
    const failure = this.halted ?? this.unfit;
    if (failure !== undefined) return failure.message;
    if (!this.folder.isCurrent) return `it waits for the history: ${this.folder.problem ?? 'the copy is under way'}`;
    return this.leader === undefined ? NO_LEADER : undefined;
  }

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

  onLeaderEntry(entry: number, at: number): void {
    if (entry === 0) return;
    // A folder that is ahead of the log is no reason to wait, but one of another cluster is.
    const { isOfOtherLineage, isStoreBehind } = this.folder;
    if ((this.state.entry >= entry && isOfOtherLineage) || isStoreBehind) this.sync().catch(() => undefined);
    this.freshness.onLeaderIndex(entry, at);
    this.onProgress();
  }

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
        .finally(() => this.ended.abort());
    }
  }
}
