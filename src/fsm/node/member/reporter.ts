import { MemoirError, messageOf } from '../../../core/facade.js';
import { copyHistory, enforceableIndexes, type NodeFolder } from '../../../store/facade.js';
import { leaderHistory, type ExchangeHost } from '../history/history-exchange.js';
import { REPORT_MS, type Acknowledgement, type Report } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import { refused } from '../refusals.js';
import type { Compaction } from '../replication/compaction.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import type { ConfirmedReads } from '../requests/reads.js';
import { askLeader, type RequestHost } from '../requests/requests.js';
import { Deadline } from '../runtime.js';
import type { Upgrade } from '../../upgrade/upgrade.js';
import { ClockWarnings, type ClockHost } from './clock-warnings.js';
import type { ClusterPositions } from './cluster-positions.js';
import type { Health } from './health.js';

type ReporterHost = ClockHost &
  RequestHost &
  ExchangeHost &
  Pick<
    NodeState,
    | 'askAgain'
    | 'changed'
    | 'closed'
    | 'consensus'
    | 'copies'
    | 'freshness'
    | 'hasLogRelease'
    | 'isClosed'
    | 'isClosing'
    | 'isLeader'
    | 'isRunning'
    | 'leader'
    | 'log'
    | 'onLeaderEntry'
    | 'ownStatus'
    | 'runtime'
    | 'settings'
    | 'state'
    | 'store'
    | 'unfit'
  > & {
    readonly folder: Pick<FolderFollower, 'isCurrent'>;
    readonly reads: Pick<ConfirmedReads, 'catchUp'>;
    readonly compaction: Pick<Compaction, 'deletedBefore' | 'erasedBefore'>;
    readonly health: Pick<Health, 'check'>;
    readonly upgrade: Pick<Upgrade, 'report'>;
    readonly positions: Pick<ClusterPositions, 'localOffsets'>;
  };

/** Tells the leader about this member, and does what the leader asks of it in return. */
export class Reporter {
  /** The members, and the other answers, from the latest acknowledgement of any leader. */
  acknowledged: Acknowledgement | undefined;
  /** The same, unless the leader has changed since. */
  current: Acknowledgement | undefined;
  readonly #host: ReporterHost;
  readonly #clocks: ClockWarnings;
  #answered: Report['answered'];
  #preparing: Promise<void> | undefined;
  /** True until the folder is known to have no prepared history and no copy. */
  #mayHaveCopies = true;

  constructor(host: ReporterHost) {
    this.#host = host;
    this.#clocks = new ClockWarnings(host);
  }

  get mayHaveCopies(): boolean {
    return this.#mayHaveCopies;
  }

  async run(): Promise<void> {
    const host = this.#host;
    while (!host.isClosed) {
      const pause = host.askAgain.fromNow();
      // A report that fails or hangs needs no handling, because the next one replaces it.
      this.#report().catch(() => undefined);
      host.health.check();
      await pause(host.closed, !host.freshness.hasStarted && this.current === undefined ? REPORT_MS / 10 : REPORT_MS);
    }
    await this.#preparing;
  }

  async #report(): Promise<void> {
    const host = this.#host;
    const { store, compaction, leader, upgrade } = host;
    const sentAt = host.runtime.elapsed();
    const { erasedBefore, deletedBefore } = compaction;
    const acknowledged = await askLeader(host, 'report', {
      status: { ...host.ownStatus(), erasedBefore, deletedBefore, consumers: host.positions.localOffsets() },
      clock: host.runtime.clock(),
      hasLogRelease: host.hasLogRelease,
      canLead: store !== undefined && host.isRunning && !host.isClosing && host.folder.isCurrent,
      unfit: host.unfit?.message,
      indexes: store && enforceableIndexes(store.parts.settings.releases!),
      answered: this.#answered,
      old: upgrade.report(),
    });
    if (host.leader !== leader) return;
    this.acknowledged = this.current = acknowledged;
    // A member that the leader does not list has yet to join, or was removed.
    if (acknowledged.members.some(({ id }) => id === host.consensus.id)) host.onLeaderEntry(acknowledged.entry, sentAt);
    host.health.check();
    this.#clocks.check(acknowledged);
    const failed = (host.isLeader ? [] : (acknowledged.rebuilds ?? [])).filter(({ problem }) => problem !== undefined);
    host.store?.parts.rebuilds.setLeaderFailures(
      new Map(failed.map(({ projection, problem }) => [projection, problem!])),
    );
    const { offer } = acknowledged;
    const isDue = offer === undefined ? this.#mayHaveCopies : offer !== this.#answered?.id;
    if (isDue && host.isRunning)
      this.#preparing ??= (offer === undefined ? this.#removeCopies() : this.#prepare(offer))
        .catch(() => undefined)
        .finally(() => (this.#preparing = undefined));
    host.changed.notify();
  }

  /** Stores an offered history, so that this member needs no other node when the cluster switches to it. */
  async #prepare(id: string): Promise<void> {
    const host = this.#host;
    const { log } = host;
    this.#mayHaveCopies = true;
    try {
      const { listing, read } = await leaderHistory(host, id);
      const { lineage, head, floor } = listing;
      const own = Math.max(log.floor, host.state.deleted?.offset ?? 0);
      if (lineage === log.lineage && host.settings.retainsAll && own < floor && log.head > 0)
        throw refused(`it would lose the batches ${own} to ${floor - 1}, which the leader lacks: make it the leader`);
      const source = { list: () => Promise.resolve(listing), read };
      const stage: NodeFolder['stageHistory'] = (...given) => log.files.erasure.prepare(...given, id);
      await (await copyHistory({ source, stage, end: { lineage, offset: head }, head: 0 })).commit();
      this.#answered = { id };
    } catch (error) {
      // A lost request is no answer, so the member tries again after its next report.
      if (!(error instanceof MemoirError) || error.code === 'OutcomeUnknown') return;
      this.#answered = { id, problem: messageOf(error) };
    }
    host.askAgain.notify();
  }

  /** A prepared history stays until a linearizable read shows that the cluster will not switch to it. */
  async #removeCopies(): Promise<void> {
    const host = this.#host;
    const { erasure } = host.log.files;
    if (await erasure.exist()) {
      using deadline = new Deadline(host.runtime);
      await host.reads.catchUp(deadline);
      if (this.acknowledged?.offer !== undefined || host.copies.size > 0) return;
      await host.copies.run(() => erasure.removeAll());
    }
    this.#answered = undefined;
    this.#mayHaveCopies = false;
    host.changed.notify();
  }
}
