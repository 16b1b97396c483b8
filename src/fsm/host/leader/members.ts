import type { Member } from '../consensus.js';
import type { Evidence, Judgement } from '../divergence/findings.js';
import type { Verdict } from '../envelope.js';
import type { MemberStatus, NodeRebuild } from '../status-types.js';
import type { Runtime } from '../runtime.js';
import type { ActivationStatus } from '../state/activation-progress.js';

/** Time between two reports of a member, in ms. */
export const REPORT_MS = 500;

/** A member counts as unreachable after this time without a report, in ms. */
const SILENCE_MS = 3000;

export const CLOCK_UNCONFIRMED = 'no majority of the members confirms the clock of the leader';

/** What a member tells the leader. */
export interface Report extends Omit<MemberStatus, 'isVoter' | 'isReachable' | 'lag' | 'clockSkewMs'> {
  readonly kind: 'report';
  readonly clock: number;
  readonly appliedIndex: number;
  readonly releases: readonly number[];
  /** The digest of each release's definitions, in the order of `releases`. */
  readonly digests: readonly string[];
  /** Only a member with memoir 0.13 sends this. The leader ignores it. */
  readonly rules?: number;
  /** The index of the entry that the member wants to reject, while it waits for the leader's verdict. */
  readonly rejecting?: number | undefined;
  readonly evidence: Evidence;
}

/** What the leader answers to a report. */
export interface Acknowledgement {
  /** Empty until the leader has fetched the member list. */
  readonly members: readonly MemberStatus[];
  readonly lineage: string;
  /** The leader's applied index. */
  readonly index: number;
  /** Why the leader refuses commands; absent when it is ready. */
  readonly notReady?: string;
  readonly activation?: ActivationStatus | undefined;
  readonly rebuilds?: readonly NodeRebuild[];
  readonly judgement: Judgement;
}

interface Received {
  readonly report: Report;
  readonly receivedAt: number;
  /** The leader's applied index when the report arrived. */
  readonly index: number;
}

/** The reports that a leader has received in its term. */
export class Members {
  readonly #id: string;
  readonly #runtime: Runtime;
  readonly #reports = new Map<string, Received>();
  #index = 0;
  /** Empty until the consensus library has listed the members. */
  list: readonly Member[] = [];

  constructor(id: string, runtime: Runtime) {
    this.#id = id;
    this.#runtime = runtime;
  }

  /** Returns the member's previous report. @param index the applied index of the leader */
  add(report: Report, index: number): Report | undefined {
    const before = this.#reports.get(report.id)?.report;
    this.#reports.set(report.id, { report, receivedAt: this.#runtime.elapsed(), index });
    this.#index = index;
    return before;
  }

  statuses(): readonly MemberStatus[] {
    return this.list.map(({ id, isVoter }) => {
      const found = this.#reports.get(id);
      if (found === undefined) return { id, isVoter, isReachable: false };
      const { kind: _, clock: _clock, digests: _digests, rejecting: _rejecting, ...rest } = found.report;
      const { rules: _rules, evidence: _evidence, ...told } = rest;
      const isReachable = this.#isRecent(found);
      const lag = Math.max(0, (isReachable ? found.index : this.#index) - told.appliedIndex);
      return { ...told, isVoter, isReachable, lag, clockSkewMs: Math.round(this.#skewOf(found)) };
    });
  }

  withReports(): readonly (Member & { readonly isReachable: boolean; readonly report: Report | undefined })[] {
    return this.list.map((member) => {
      const found = this.#reports.get(member.id);
      return { ...member, isReachable: found !== undefined && this.#isRecent(found), report: found?.report };
    });
  }

  #isRecent({ receivedAt }: Received): boolean {
    return this.#runtime.elapsed() - receivedAt < SILENCE_MS;
  }

  /** Extrapolates the member's clock with monotonic time, so that a jump of the leader's clock shows immediately. */
  #skewOf({ report, receivedAt }: Received): number {
    return report.clock + this.#runtime.elapsed() - receivedAt - this.#runtime.clock();
  }

  /** The verdict on the oldest entry that a member wants to reject; undefined while others may still apply it. */
  verdict(): Verdict | undefined {
    const reports = this.list.map(({ id }) => this.#reports.get(id)?.report);
    const index = Math.min(...reports.map((report) => report?.rejecting ?? Infinity));
    if (index === Infinity) return undefined;
    const statuses = this.statuses();
    const appliedBy = statuses.filter(({ appliedIndex = 0 }) => appliedIndex >= index).map(({ id }) => id);
    const isAgreed = statuses.every(({ isReachable }, i) => isReachable && reports[i]?.rejecting === index);
    return isAgreed || appliedBy.length > 0 ? { kind: 'verdict', index, appliedBy } : undefined;
  }

  /** The highest offset that any member has for each of these local subscriptions. */
  localOffsets(names: readonly string[]): Readonly<Record<string, number>> {
    const all = this.statuses().flatMap(({ consumers = {} }) => Object.entries(consumers));
    return Object.fromEntries(all.filter(([name]) => names.includes(name)).sort(([, a], [, b]) => a - b));
  }

  haveReported(since: number): boolean {
    return this.list.every(({ id }) => this.#hasReported(id, since));
  }

  #hasReported(id: string, since: number): boolean {
    return id === this.#id || (this.#reports.get(id)?.receivedAt ?? -Infinity) >= since;
  }

  /**
   * Says which members keep a release from being activated, and why.
   *
   * @param wanted has no digest if the leader lacks the release
   * @param since older reports do not count
   */
  blockers(wanted: { readonly number: number; readonly digest?: string }, since = -Infinity): readonly string[] {
    const { number: release, digest } = wanted;
    return this.statuses().flatMap(({ id, isReachable, halted, releases = [] }) => {
      if (!isReachable || !this.#hasReported(id, since)) return `${id} has not reported to the leader`;
      if (halted !== undefined) return `${id} has halted`;
      if (!releases.includes(release)) return `${id} lacks release ${release}`;
      const isSame = this.#reports.get(id)!.report.digests[releases.indexOf(release)] === digest;
      return isSame || digest === undefined ? [] : `${id} has other definitions for release ${release} than the leader`;
    });
  }

  /** Whether the clocks of a majority of voters are within `skewMax` of the leader's. */
  compareClocks(skewMax: number): 'agreed' | 'skewed' | 'unknown' {
    const counts = { voters: 0, near: 0, far: 0 };
    for (const { id, isVoter } of this.list) {
      if (!isVoter) continue;
      counts.voters++;
      const found = this.#reports.get(id);
      if (id === this.#id) counts.near++;
      else if (found !== undefined) counts[Math.abs(this.#skewOf(found)) <= skewMax ? 'near' : 'far']++;
    }
    if (2 * counts.near > counts.voters) return 'agreed';
    return counts.far > 0 && 2 * counts.far >= counts.voters ? 'skewed' : 'unknown';
  }
}
