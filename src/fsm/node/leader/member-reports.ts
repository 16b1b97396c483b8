import type { Constraint } from '../../../store/facade.js';
import type { Member } from '../consensus.js';
import type { Runtime } from '../runtime.js';
import type { MemberStatus, NodeStatus } from '../status-types.js';
import type { OldMember } from '../../upgrade/first-leader.js';

/** The time between two reports of a member, in ms. */
export const REPORT_MS = 500;

/** A member counts as unreachable after this time without a report, in ms. */
const SILENCE_MS = 3000;

/** What a member tells the leader. */
export interface Report {
  /** What all members show of it. */
  readonly status: Omit<MemberStatus, 'isVoter' | 'isReachable' | 'lag' | 'clockSkewMs'> & {
    readonly appliedIndex: number;
  };
  readonly clock: number;
  readonly hasLogRelease: boolean;
  /** False while it closes, has halted, lacks batches, or cannot read the data. */
  readonly canLead: boolean;
  /** Why the data do not fit its release. Members of memoir 0.14 send neither this nor `indexes`. */
  readonly unfit?: string | undefined;
  /** The unique indexes of its release, as long as the data fit that release. */
  readonly indexes?: readonly Constraint[] | undefined;
  /** The id of the offer that it has answered, and why it has not stored that history, if so. */
  readonly answered?: { readonly id: string; readonly problem?: string } | undefined;
  /** Until the upgrade of a cluster that has replicated commands. */
  readonly old?: OldMember | undefined;
}

export interface ReportedMember extends Member, Partial<Report> {
  readonly isReachable: boolean;
}

/** What the leader answers to a report. */
export interface Acknowledgement extends Pick<NodeStatus, 'members' | 'activation' | 'rebuilds'> {
  /** The newest entry that the leader has applied; 0 while its state must not be read. */
  readonly entry: number;
  /** The id of the history that the member is to store. */
  readonly offer?: string | undefined;
  readonly notReady?: string | undefined;
  /** True if the leader is not ready only because it is still upgrading or checking the data. */
  readonly isPreparing?: boolean;
  /** The unique indexes that the leader enforces for other releases. */
  readonly indexes?: readonly Constraint[];
}

interface Received {
  readonly report: Report;
  /** When it has arrived, and the applied index of the leader then. */
  readonly at: number;
  readonly index: number;
}

/** The reports that a leader has received in its term. */
export class MemberReports {
  /** Empty until the consensus library has listed the members. */
  list: readonly Member[] = [];
  readonly #runtime: Runtime;
  readonly #reports = new Map<string, Received>();
  #index = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get voters(): readonly ReportedMember[] {
    return this.all().filter(({ isVoter }) => isVoter);
  }

  /** @param index the applied index of the leader */
  add(report: Report, index: number): void {
    this.#reports.set(report.status.id, { report, at: this.#runtime.elapsed(), index });
    this.#index = index;
  }

  all(): readonly ReportedMember[] {
    return this.list.map((member) => {
      const found = this.#reports.get(member.id);
      return { ...found?.report, ...member, isReachable: found !== undefined && this.#isRecent(found) };
    });
  }

  statuses(): readonly MemberStatus[] {
    return this.list.map(({ id, isVoter }) => {
      const found = this.#reports.get(id);
      if (found === undefined) return { id, isVoter, isReachable: false };
      const { status } = found.report;
      const isReachable = this.#isRecent(found);
      const lag = Math.max(0, (isReachable ? found.index : this.#index) - status.appliedIndex);
      return { ...status, isVoter, isReachable, lag, clockSkewMs: Math.round(this.#skewOf(found)) };
    });
  }

  /** Whether the clocks of a majority of the voters are within `skewMax` of the leader's. */
  compareClocks(leader: string, skewMax: number): 'agreed' | 'skewed' | 'unknown' {
    const counts = { voters: 0, near: 0, far: 0 };
    for (const { id, isVoter } of this.list) {
      if (!isVoter) continue;
      counts.voters++;
      const found = this.#reports.get(id);
      if (id === leader) counts.near++;
      else if (found !== undefined) counts[Math.abs(this.#skewOf(found)) <= skewMax ? 'near' : 'far']++;
      if (2 * counts.near > this.list.length) return 'agreed';
    }
    if (2 * counts.near > counts.voters) return 'agreed';
    return counts.far > 0 && 2 * counts.far >= counts.voters ? 'skewed' : 'unknown';
  }

  #isRecent({ at }: Received): boolean {
    return this.#runtime.elapsed() - at < SILENCE_MS;
  }

  /** Extrapolates the member's clock with monotonic time, so that a jump of the leader's clock shows immediately. */
  #skewOf({ report, at }: Received): number {
    return report.clock + this.#runtime.elapsed() - at - this.#runtime.clock();
  }
}
