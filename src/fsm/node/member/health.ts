import { createWarning, MemoirError } from '../../../core/facade.js';
import type { ConsensusHealth } from '../consensus.js';
import { REPORT_MS, type Acknowledgement } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import { sleep } from '../runtime.js';
import type { NodeStatus } from '../status-types.js';

type HealthHost = Pick<
  NodeState,
  | 'closed'
  | 'consensus'
  | 'freshness'
  | 'halted'
  | 'isClosed'
  | 'leader'
  | 'log'
  | 'problem'
  | 'report'
  | 'runtime'
  | 'settings'
  | 'store'
  | 'unfit'
> & {
  readonly folder: Pick<FolderFollower, 'isCurrent'>;
  readonly reporter: { readonly current: Acknowledgement | undefined };
};

/** How long something must block a start before that is reported, in ms. Members rarely start at the same moment. */
const START_MS = 10_000;
/** How long a node must be stale before that is reported, in ms. After a pause, it is stale until its next report. */
const STALE_MS = 2 * REPORT_MS;
const DAY_MS = 86_400_000;

/** Decides whether a node works, and says why not. Times come from the monotonic clock. */
export class Health {
  readonly #host: HealthHost;
  #ofConsensus: ConsensusHealth = {};
  /** When the current outage is to be reported; Infinity once it was. */
  #reportAt: number | undefined;
  #warnedAt = -Infinity;
  /** When the pending poll of the consensus library began. */
  #polledAt = Infinity;
  /** The pending write to the node's folder, and its age, counted in polls so that event loop stalls do not count. */
  #write: { readonly pending: unknown; ms: number } = { pending: undefined, ms: 0 };

  constructor(host: HealthHost) {
    this.#host = host;
  }

  get state(): NodeStatus['state'] {
    const { isClosed, halted, freshness, store, settings } = this.#host;
    if (isClosed) return 'closed';
    if (halted !== undefined) return 'halted';
    if (!freshness.hasStarted) return 'starting';
    const isStale = store === undefined || freshness.ageMs > settings.staleAfterMs || this.#localFault() !== undefined;
    return isStale ? 'stale' : 'running';
  }

  status(): Pick<NodeStatus, 'state' | 'problem' | 'halted' | 'waitingFor' | 'certificateExpiresAt'> {
    const { state } = this;
    const { halted, folder } = this.#host;
    const { certificateExpiresAt } = this.#ofConsensus;
    return {
      state,
      ...((state === 'starting' || state === 'stale') && { problem: this.#problem() }),
      ...(halted && { halted: halted.message }),
      ...(!folder.isCurrent && { waitingFor: 'the history from the leader' }),
      ...(certificateExpiresAt !== undefined && { certificateExpiresAt }),
    };
  }

  /** Polls the consensus library and the folder until the node closes. */
  async watch(): Promise<void> {
    const host = this.#host;
    const { consensus } = host;
    while (consensus.health !== undefined && !host.isClosed) {
      this.#polledAt = this.#host.runtime.elapsed();
      try {
        this.#onHealth(await consensus.health());
        const pending = host.log.writing;
        if (pending !== undefined && pending === this.#write.pending) this.#write.ms += REPORT_MS;
        else this.#write = { pending, ms: 0 };
        // Hand over the leadership if the disk is stalled, since this node will soon stop applying entries.
        if (this.#write.ms > this.#host.settings.staleAfterMs) await consensus.transferLeadership();
      } catch {
        // Ignore errors: a stopped library calls `onFailure`, and a failed transfer is retried in the next round.
      }
      this.#polledAt = Infinity;
      await sleep(this.#host.runtime, REPORT_MS, host.closed);
    }
  }

  /** Reports each outage once, if it lasts. */
  check(): void {
    const now = this.#host.runtime.elapsed();
    // A store that cannot read the data has reported that.
    const name = this.#host.store && this.state;
    if (name === 'stale') this.#reportAt ??= now + STALE_MS;
    else if (name === 'starting' && this.#blocker() !== undefined) this.#reportAt ??= now + START_MS;
    else this.#reportAt = undefined;
    if (now >= (this.#reportAt ?? Infinity)) this.#reportOutage();
  }

  #onHealth(health: ConsensusHealth): void {
    if (this.#host.isClosed) return;
    const before = this.#ofConsensus;
    this.#ofConsensus = health;
    const { diskProblem, certificateProblem } = health;
    if (diskProblem !== undefined && before.diskProblem === undefined) this.#reportOutage();
    if (certificateProblem === undefined) return;
    const now = this.#host.runtime.elapsed();
    if (certificateProblem === before.certificateProblem && now - this.#warnedAt < DAY_MS) return;
    this.#warnedAt = now;
    const message = `${certificateProblem}. Renew it: with an expired certificate, new connections between nodes fail`;
    this.#host.report(createWarning('CertificateExpiring', {}, message));
  }

  #reportOutage(): void {
    this.#reportAt = Infinity;
    const { hasStarted } = this.#host.freshness;
    const what = hasStarted ? 'the state of this node is out of date' : 'this node cannot start';
    const message = `${what}, because ${this.#problem()}`;
    // Only a warning, because a program may mean to start a node long before its peers.
    const isWarning = !hasStarted && this.#ofConsensus.diskProblem === undefined;
    if (isWarning) this.#host.report(createWarning('NodeStale', {}, message));
    else this.#host.report(new MemoirError('LogRefused', message, { reason: 'NodeStale' }));
  }

  /** Describes a fault of the disk or consensus library. A leader confirms its own freshness, which hides these. */
  #localFault(): string | undefined {
    if (this.#write.ms > this.#host.settings.staleAfterMs)
      return 'a write to the folder of its `log` does not complete';
    const isSilent = this.#host.runtime.elapsed() - this.#polledAt > this.#host.settings.staleAfterMs;
    return isSilent ? 'its consensus library does not answer' : this.#ofConsensus.diskProblem;
  }

  #problem(): string {
    const host = this.#host;
    const known = this.#blocker() ?? host.problem();
    if (known !== undefined) return known;
    if (!host.freshness.hasStarted) return `it has not caught up with ${host.leader} yet`;
    return `it does not keep up with ${host.leader}. It may be cut off, or was removed`;
  }

  /** Describes a problem that catching up would not solve, if there is one. */
  #blocker(): string | undefined {
    const { leader, reporter, freshness, unfit } = this.#host;
    const known = this.#localFault() ?? this.#ofConsensus.clusterProblem ?? unfit?.message;
    if (known !== undefined) return known;
    if (leader === undefined) return 'it knows of no leader. It may be cut off from a majority, or was removed';
    if (freshness.hasStarted) return undefined;
    if (reporter.current === undefined) return `the leader ${leader} has not answered`;
    return reporter.current.isPreparing === true ? undefined : reporter.current.notReady;
  }
}
