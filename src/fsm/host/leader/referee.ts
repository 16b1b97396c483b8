import { backoffMs, type Backoff } from '../../../core/facade.js';
import { Comparison } from '../divergence/comparison.js';
import type { MemberStatus } from '../status-types.js';
import type { TaskParts } from './leader-parts.js';
import type { Report } from './members.js';

/** Raft takes no entries during a transfer, so attempts that keep failing must become rare. */
const HANDOVER: Backoff = { firstMs: 500, maxMs: 30_000 };

/**
 * The leader's part in a divergence: it compares the members, and hands over if it is the wrong one. See
 * docs/design/clusters.md#divergence.
 */
export class Referee {
  readonly #parts: TaskParts;
  #comparison: Comparison | undefined;
  #handovers = 0;
  /** When the next attempt to hand over is due, by the monotonic clock. */
  #handoverAt = -Infinity;

  constructor(parts: TaskParts) {
    this.#parts = parts;
  }

  statuses(): readonly MemberStatus[] {
    return this.#parts.members.statuses().map((one) => ({ ...one, ...this.#comparison?.statusOf(one.id) }));
  }

  /** Call after `Members` has the report. @param before the member's previous one */
  onReport({ id, divergedAt }: Report, before: Report | undefined): void {
    const { state, consensus, members } = this.#parts;
    const { agreement } = state;
    if (members.list.length > 0 && !state.isReplacing) {
      this.#comparison = new Comparison(agreement.lineage, members.withReports(), agreement.findings);
      agreement.adopt(this.#comparison.judgement, consensus.id);
    }
    const isNew = divergedAt !== undefined && divergedAt !== before?.divergedAt;
    if (!isNew || id === consensus.id || agreement.isDisputed(id)) return;
    const hasVerdict = agreement.findings.diverged.some((one) => one.id === id);
    if (hasVerdict) agreement.alarms.divergedFromMajority(`the node ${id}`, divergedAt);
    else agreement.alarms.divergedFromLeader(`the node ${id}`, divergedAt);
  }

  /**
   * Whether all members have been compared at the leader's last check. Call it after `Leader.checkAll`.
   *
   * @throws `LogRefused` if the leader's state may be that of a minority
   */
  hasComparedAll(what: string): boolean {
    const { state } = this.#parts;
    const index = state.agreement.digests.checkedIndex!;
    if (this.#comparison?.isCompleteAt(index) !== true) return false;
    state.agreement.refuseIfInDoubt(what);
    return true;
  }

  /** Offers the leadership to the healthy voters in turn. @throws (rejects) if the transfer fails */
  async handOverIfDue(): Promise<void> {
    const { consensus, runtime } = this.#parts;
    if (runtime.elapsed() < this.#handoverAt) return;
    const successors = this.statuses().filter((one) => one.id !== consensus.id && canLead(one));
    if (successors.length === 0) return;
    const { id } = successors[this.#handovers % successors.length]!;
    try {
      await this.handOver(id);
    } finally {
      this.#handoverAt = runtime.elapsed() + backoffMs(HANDOVER, this.#handovers++);
    }
  }

  /** A consensus library without `transferLeadershipTo` may choose another voter. */
  handOver(to: string): Promise<void> {
    const { consensus } = this.#parts;
    return consensus.transferLeadershipTo?.(to) ?? consensus.transferLeadership();
  }
}

function canLead({ isVoter, isReachable, halted, waitingFor, agreement }: MemberStatus): boolean {
  return isVoter && isReachable && halted === undefined && waitingFor === undefined && agreement !== 'diverged';
}
