// What a node does from its election until it loses the leadership.
//
// While a voter with the release of the log can be reached, that voter leads. So a rolling deploy changes no data
// until its last old voter has stopped, and rolling it back is safe until then. Once a deploy has replaced a release,
// that release leads again only if a majority of the voters runs it.

import {
  backoffMs,
  Cancellation,
  equalPlain,
  MemoirError,
  messageOf,
  SerialQueue,
  type Abort,
  type Backoff,
} from '../../../core/facade.js';
import type { Constraint, ReplicatedStore } from '../../../store/facade.js';
import type { Offer } from '../history/history-exchange.js';
import { renewLineage, type ReplacementHost } from '../history/replace-history.js';
import type { ClusterPositions } from '../member/cluster-positions.js';
import { rebuildsOf, type RebuildsHost } from '../member/node-rebuilds.js';
import type { Reporter } from '../member/reporter.js';
import type { NodeState } from '../node-state.js';
import { refused, wasNotRun } from '../refusals.js';
import type { Appender } from '../replication/appender.js';
import type { Applier } from '../replication/applier.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import { encodeMessage, type Claim } from '../replication/messages.js';
import { sleep, Wakeup } from '../runtime.js';
import type { NodeStatus } from '../status-types.js';
import type { Upgrade } from '../../upgrade/upgrade.js';
import { Deploy } from './deploy.js';
import { MemberReports, REPORT_MS, type Acknowledgement, type Report } from './member-reports.js';
import { RequiredIndexes } from './required-indexes.js';

type LeadershipHost = RebuildsHost &
  ReplacementHost &
  Pick<
    NodeState,
    | 'announce'
    | 'appliedIndex'
    | 'changed'
    | 'consensus'
    | 'hasLogRelease'
    | 'isReadable'
    | 'isRunning'
    | 'log'
    | 'notLeader'
    | 'onCaughtUp'
    | 'problem'
    | 'process'
    | 'program'
    | 'releaseId'
    | 'report'
    | 'runtime'
    | 'settings'
    | 'state'
    | 'store'
    | 'until'
  > & {
    readonly appender: Pick<Appender, 'append'>;
    readonly applier: Pick<Applier, 'whenIdle'>;
    readonly folder: Pick<FolderFollower, 'isCurrent' | 'isOfOtherLineage' | 'isStoreBehind' | 'problem'>;
    readonly reporter: Pick<Reporter, 'acknowledged'>;
    readonly upgrade: Pick<Upgrade, 'boundary' | 'isDue' | 'prepare'>;
    readonly positions: Pick<ClusterPositions, 'addNames'>;
    readonly leadership: Leadership | undefined;
  };

/** How long a leader of another release waits for the first reports, and after an attempt to hand over, in ms. */
const REPORTS_MS = 4 * REPORT_MS;

/** How long the clocks must disagree before the leader steps down, in ms. A pause can look like brief skew. */
const SKEW_MS = 2 * REPORT_MS;

/** The pauses after the leader has failed to prepare its store. */
const RETRY: Backoff = { firstMs: REPORT_MS, maxMs: 60_000 };

const REPLACED =
  'a deploy has replaced the release of the leader. Restart the leader with the current release, ' +
  'or roll back by starting its release on a majority of the voters';

export class Leadership {
  readonly members: MemberReports;
  readonly ended = new Cancellation();
  offer: Offer | undefined;
  readonly #host: LeadershipHost;
  readonly #pauses = new SerialQueue();
  readonly #barriers = new SerialQueue();
  #nextBarrier: Promise<void> | undefined;
  /** Notified when a member reports that the list lacks. */
  readonly #listAgain: Wakeup;
  readonly #electedAt: number;
  readonly #indexes = new RequiredIndexes();
  readonly #inheritedIndexes: readonly Constraint[];
  #isPrepared = false;
  #isPaused = false;
  /** Why the leader takes no writes, if that is more than the time that it needs to prepare. */
  #problem: string | undefined;
  #announcedClocks = 'unknown';
  #hasReportedClock = false;
  #failures = 0;
  #skewedSince = Infinity;
  /** True until effects have run in this term. Raft does not tell whether the previous leader has crashed. */
  #mayFollowCrash = true;

  constructor(host: LeadershipHost) {
    this.#host = host;
    this.#electedAt = host.runtime.elapsed();
    this.#inheritedIndexes = host.reporter.acknowledged?.indexes ?? [];
    this.members = new MemberReports(host.runtime);
    this.#listAgain = new Wakeup(host.runtime);
  }

  get isWritable(): boolean {
    return this.#isPrepared && !this.#isPaused && this.#host.folder.isCurrent && this.#compareClocks() === 'agreed';
  }

  /** The leader dates the batches, and so decides when rows expire and timers fire. */
  #compareClocks(): ReturnType<MemberReports['compareClocks']> {
    const host = this.#host;
    const clocks = this.members.compareClocks(host.consensus.id, host.settings.clockSkewMax);
    const hasChanged = clocks !== this.#announcedClocks;
    this.#announcedClocks = clocks;
    // After a jump of a clock, the members in this process report again without waiting for a timer.
    if (hasChanged) host.announce();
    return clocks;
  }

  /** True if no other member could take the leadership. */
  get isAlone(): boolean {
    return this.members.voters.length === 1;
  }

  notReady(): MemoirError {
    if (this.#isPaused) return refused('the leader holds all writes while it changes the history');
    if (this.#problem === undefined && this.members.list.length > 0 && this.#compareClocks() !== 'agreed')
      return refused('no majority of the members confirms the clock of the leader');
    return refused(this.#problem ?? 'the leader is not ready yet');
  }

  end(): void {
    this.ended.abort();
    this.onFenced();
  }

  /** Call it when the log has a newer claim, which may be this leader's own. */
  onFenced(): void {
    this.#setPrepared(false);
    this.#listAgain.notify();
  }

  onReport(report: Report): Acknowledgement {
    const host = this.#host;
    const isNew = !this.members.list.some(({ id }) => id === report.status.id);
    this.members.add(report, host.appliedIndex);
    this.#enforceIndexes();
    const isAgreed = this.#compareClocks() === 'agreed';
    if (isNew) this.#listAgain.notify();
    host.changed.notify();
    const isReady = this.#isPrepared && isAgreed;
    return {
      ...this.clusterStatus(),
      entry: host.isReadable ? host.state.entry : 0,
      offer: this.offer?.id,
      indexes: this.#isPrepared ? this.#indexes.all : this.#inheritedIndexes,
      notReady: isReady ? undefined : this.notReady().message,
      isPreparing: !isReady && isAgreed && this.#problem === undefined,
    };
  }

  clusterStatus(): Pick<NodeStatus, 'members' | 'activation' | 'rebuilds'> {
    const activation = this.#deploy().activation(this.#problem);
    const rebuilds = rebuildsOf(this.#host);
    return {
      members: this.members.statuses(),
      ...(activation && { activation }),
      ...(rebuilds && { rebuilds }),
    };
  }

  #deploy(): Deploy {
    return new Deploy(this.members.all(), this.#host.state);
  }

  /** Until the voters have reported, the indexes of the previous leader stay, so that an election leaves no gap. */
  #enforceIndexes(): void {
    const { store, releaseId, runtime } = this.#host;
    if (store === undefined) return;
    if (!this.#isPrepared) return this.#indexes.set(store.parts, []);
    const isEarly = runtime.elapsed() - this.#electedAt < REPORTS_MS;
    const awaitsReports = isEarly && this.members.voters.some(({ isReachable }) => !isReachable);
    const inherited = awaitsReports ? this.#inheritedIndexes : [];
    this.#indexes.set(store.parts, [...inherited, ...this.#deploy().indexesBeyond(releaseId)]);
  }

  /** A read barrier. The reads that arrive during one share the next. */
  barrier(): Promise<void> {
    this.#nextBarrier ??= this.#barriers.run(() => {
      this.#nextBarrier = undefined;
      return this.#host.consensus.readBarrier();
    });
    return this.#nextBarrier;
  }

  /** Runs work while no transaction is pending or begins. @throws (rejects) `LogRefused` if it was not run */
  pause<A>(work: () => Promise<A>, deadline: Abort): Promise<A> {
    const host = this.#host;
    return this.#pauses.run(async () => {
      await host.until(() => this.isWritable || this.ended.aborted, deadline);
      if (!this.isWritable) throw this.ended.aborted ? host.notLeader() : this.notReady();
      this.#isPaused = true;
      // Effects could not record their outcomes during the pause, and would be delivered again.
      host.store!.setLeading(false);
      try {
        await host.store!.drain();
        return await work();
      } finally {
        this.#isPaused = false;
        this.#setPrepared(this.#isPrepared);
      }
    });
  }

  async run(): Promise<void> {
    const host = this.#host;
    while (!this.ended.aborted) {
      try {
        const pause = this.#listAgain.fromNow();
        const list = await host.consensus.members();
        const hasChanged = !equalPlain(list, this.members.list);
        this.members.list = list;
        this.#enforceIndexes();
        if (hasChanged) host.announce();
        if (!(await this.#step())) await pause(this.ended, REPORT_MS);
      } catch {
        // A consensus library can throw anything when its node loses the leadership.
        await sleep(host.runtime, REPORT_MS / 10, this.ended);
      }
    }
  }

  /** Returns true if the next step can follow immediately. */
  async #step(): Promise<boolean> {
    const host = this.#host;
    const { store, folder } = host;
    await this.#checkClock();
    if (this.#isPrepared && host.isRunning && store !== undefined) return false;
    if (host.isRunning) await host.consensus.readBarrier();
    // A new cluster takes its lineage from the first claim. Until then, a folder with data belongs to another one.
    if (folder.isOfOtherLineage || folder.isStoreBehind) host.onCaughtUp();
    if (store === undefined || !host.isRunning || !folder.isCurrent) {
      this.#problem = `the leader cannot write, because ${host.problem() ?? 'it has not caught up'}`;
      await (folder.isCurrent || folder.problem !== undefined ? this.#handOver(this.#successors(false)) : undefined);
      await host.changed.next(this.ended, REPORT_MS);
      return true;
    }
    // A failure on the data stays visible while the leader tries again.
    if (this.#failures === 0) this.#problem = undefined;
    if (host.upgrade.isDue && !(await this.#mayUpgrade())) return true;
    if (this.#compareClocks() !== 'agreed') return await host.changed.next(this.ended, REPORT_MS).then(() => true);
    if (!host.hasLogRelease && !(await this.#mayChangeRelease(store))) return true;
    await this.#claim();
    await this.#onData(() => store.prepare());
    if (host.state.isRecovered === true) await this.#onData(() => renewLineage(host, this));
    await host.positions.addNames();
    const { program, releaseId, state } = host;
    if (state.program !== program || state.releaseId !== releaseId)
      await host.appender.append({ kind: 'deployed', program, releaseId });
    this.#problem = undefined;
    this.#setPrepared(true);
    return true;
  }

  async #checkClock(): Promise<void> {
    const host = this.#host;
    const now = host.runtime.elapsed();
    this.#skewedSince = this.#compareClocks() === 'skewed' ? Math.min(this.#skewedSince, now) : Infinity;
    if (now - this.#skewedSince < SKEW_MS) return;
    const { clockSkewMax } = host.settings;
    const problem = `the clock of this node differs from those of the majority by more than ${clockSkewMax} ms`;
    const message = `${problem}, so it steps down as the leader. Set its clock`;
    if (!this.#hasReportedClock) host.report(new MemoirError('ClockSkewed', message, { reason: 'ClockSkewed' }));
    this.#hasReportedClock = true;
    await this.#handOver(this.#successors(false));
  }

  /** Applies the old entries, unless the upgrade has to wait, or needs another leader. */
  async #mayUpgrade(): Promise<boolean> {
    const host = this.#host;
    const hasWaited = host.runtime.elapsed() - this.#electedAt >= REPORTS_MS;
    const obstacle = await host.upgrade.prepare(this.members.all(), hasWaited);
    this.#problem = obstacle?.problem;
    if (obstacle === undefined) return true;
    if (obstacle.isFinal && !hasWaited) await sleep(host.runtime, REPORTS_MS, this.ended);
    await this.#handOver(obstacle.successors);
    await host.changed.next(this.ended, REPORT_MS);
    return false;
  }

  async #mayChangeRelease(store: ReplicatedStore): Promise<boolean> {
    const host = this.#host;
    const leftMs = this.#electedAt + REPORTS_MS - host.runtime.elapsed();
    const isKnown = (): boolean =>
      this.members.voters.every(({ isReachable }) => isReachable) || this.#successors(true).length > 0;
    if (leftMs > 0 && !isKnown()) await host.changed.next(this.ended, leftMs);
    else if (this.#successors(true).length > 0) await this.#handOver(this.#successors(true));
    else if (!this.#deploy().mayLead(host.releaseId)) await this.#giveWay();
    else return await this.#onData(() => store.checkFit()).then(() => true);
    return false;
  }

  /** Passes the leadership from a replaced release to any release that may lead, or waits for one. */
  async #giveWay(): Promise<void> {
    const successors = this.#successors(false);
    if (successors.length > 0) return await this.#handOver(successors);
    this.#problem = REPLACED;
    await this.#host.changed.next(this.ended, REPORT_MS);
  }

  async #claim(): Promise<void> {
    const host = this.#host;
    this.#checkLeading();
    const upgrade = host.upgrade.isDue ? await host.upgrade.boundary() : undefined;
    const claim: Claim = { kind: 'claim', process: host.process, lineage: host.log.lineage, upgrade };
    const entry = await host.consensus.propose(encodeMessage(claim), true);
    await host.until(() => host.state.entry >= entry, this.ended);
    await host.applier.whenIdle();
    this.#checkLeading();
    // An entry of an earlier term may have come before the claim, and may need a copy or have another release.
    if (host.state.writer !== host.process || !host.folder.isCurrent) throw host.notLeader();
  }

  #checkLeading(): void {
    if (this.ended.aborted || this.#host.folder.isStoreBehind) throw this.#host.notLeader();
  }

  /** The other voters that could lead. */
  #successors(needsLogRelease: boolean): readonly string[] {
    // Before the upgrade, no member has the release of the log, although one with an empty folder reports that.
    if (needsLogRelease && this.#host.upgrade.isDue) return [];
    const others = this.members.voters.filter(({ id, isReachable }) => isReachable && id !== this.#host.consensus.id);
    const deploy = this.#deploy();
    return others
      .filter(
        (one) => one.canLead && (one.hasLogRelease || (!needsLogRelease && deploy.mayLead(one.status?.releaseId))),
      )
      .map(({ id }) => id);
  }

  /** A library that cannot choose the successor may pick another node of the new release, which hands over again. */
  async #handOver(successors: readonly string[]): Promise<void> {
    if (successors.length === 0) return;
    const { consensus, runtime } = this.#host;
    const id = successors[Number.parseInt(runtime.randomId().slice(0, 8), 16) % successors.length]!;
    await Promise.allSettled([consensus.transferLeadershipTo?.(id) ?? consensus.transferLeadership()]);
    await sleep(runtime, REPORT_MS, this.ended);
  }

  /** Runs work that fails if the data do not fit the release. That is reported once, and tried again ever later. */
  async #onData(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (this.ended.aborted || wasNotRun(error)) throw error;
      this.#problem = `the leader cannot write with its release: ${messageOf(error)}`;
      if (this.#failures === 0) this.#host.report(error);
      await this.#waitForSuccessor(backoffMs(RETRY, this.#failures++));
      throw error;
    }
  }

  /** Pauses after a failure, unless a voter returns that has the release of the log. */
  async #waitForSuccessor(ms: number): Promise<void> {
    const host = this.#host;
    const end = host.runtime.elapsed() + ms;
    const hasSuccessor = (): boolean => !host.hasLogRelease && this.#successors(true).length > 0;
    do await host.changed.next(this.ended, end - host.runtime.elapsed());
    while (host.runtime.elapsed() < end && !this.ended.aborted && !hasSuccessor());
  }

  #setPrepared(isPrepared: boolean): void {
    const host = this.#host;
    this.#isPrepared = isPrepared && !this.ended.aborted;
    this.#enforceIndexes();
    if (host.leadership !== this) return;
    host.store?.setLeading(this.#isPrepared, this.#mayFollowCrash);
    this.#mayFollowCrash &&= !this.#isPrepared;
    host.announce();
  }
}
