// What a leader concludes about a deploy from the members' reports.

import type { Constraint } from '../../../store/facade.js';
import type { ReplicatedState } from '../replication/replicated-state.js';
import type { NodeStatus } from '../status-types.js';
import type { ReportedMember } from './member-reports.js';

export class Deploy {
  readonly #voterCount: number;
  readonly #reachable: readonly ReportedMember[];
  readonly #replaced: readonly (string | undefined)[];

  constructor(members: readonly ReportedMember[], { replacedReleases = [] }: ReplicatedState) {
    this.#voterCount = members.filter(({ isVoter }) => isVoter).length;
    this.#reachable = members.filter(({ isReachable }) => isReachable);
    this.#replaced = replacedReleases;
  }

  /**
   * False for a release that a deploy has replaced, unless a majority of the voters runs it again. That is a rollback,
   * whereas a minority may only have missed the deploy.
   */
  mayLead(releaseId: string | undefined): boolean {
    if (!this.#replaced.includes(releaseId)) return true;
    const voters = this.#reachable.filter(({ isVoter, status }) => isVoter && status?.releaseId === releaseId);
    return 2 * voters.length > this.#voterCount;
  }

  /** The unique indexes of the other releases that may lead next. */
  indexesBeyond(releaseId: string): readonly Constraint[] {
    return this.#reachable
      .filter(({ status }) => status?.releaseId !== releaseId && this.mayLead(status?.releaseId))
      .flatMap(({ indexes = [] }) => indexes);
  }

  /** @param problem why the leader takes no writes */
  activation(problem: string | undefined): NodeStatus['activation'] {
    const others = this.#reachable.filter(({ hasLogRelease }) => hasLogRelease === false);
    if (others.length === 0) return undefined;
    const next = others.filter(({ status }) => this.mayLead(status!.releaseId));
    const unfit = next.find((one) => one.unfit !== undefined);
    const byNumber = (next.length > 0 ? next : others).toSorted((a, b) => b.status!.release! - a.status!.release!);
    const awaited = this.#reachable.filter((one) => one.isVoter && one.hasLogRelease === true).map(({ id }) => id);
    const { release, releaseId } = ((awaited.length > 0 ? unfit : undefined) ?? byNumber[0]!).status!;
    const deploy = { release: release!, ...(releaseId !== undefined && { releaseId }), awaited };
    if (awaited.length === 0) return { ...deploy, ...(problem ? { state: 'failed', problem } : { state: 'running' }) };
    const old = awaited.join(', ');
    if (unfit === undefined)
      return { ...deploy, state: 'waiting', problem: `the release of the log still runs on ${old}` };
    return { ...deploy, state: 'failed', problem: `keep ${old} running, because ${unfit.id} reports: ${unfit.unfit}` };
  }
}
