import { createWarning } from '../../../core/facade.js';
import type { Acknowledgement } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';

export type ClockHost = Pick<NodeState, 'consensus' | 'isLeader' | 'report' | 'runtime' | 'settings'>;

/** How long a clock must differ before that is reported, in ms. A delayed report looks like a slow clock. */
const LASTING_MS = 4000;

/** Warns once about each member whose clock is wrong: on that member, and on the leader. */
export class ClockWarnings {
  readonly #host: ClockHost;
  /** When the warning for a member is due; Infinity once it was given. */
  readonly #dueAt = new Map<string, number>();

  constructor(host: ClockHost) {
    this.#host = host;
  }

  /** A leader is ready only while a majority confirms its clock. */
  check({ members, notReady }: Acknowledgement): void {
    const host = this.#host;
    const now = host.runtime.elapsed();
    for (const { id, isReachable, clockSkewMs = 0 } of members) {
      const isSkewed = isReachable && notReady === undefined && Math.abs(clockSkewMs) > host.settings.clockSkewMax;
      if (!isSkewed) this.#dueAt.delete(id);
      else if (!this.#dueAt.has(id)) this.#dueAt.set(id, now + LASTING_MS);
      if (now < (this.#dueAt.get(id) ?? Infinity) || (id !== host.consensus.id && !host.isLeader)) continue;
      this.#dueAt.set(id, Infinity);
      const skew = `${Math.abs(clockSkewMs)} ms ${clockSkewMs > 0 ? 'ahead of' : 'behind'} the leader's`;
      const message = `the clock of ${id} is ${skew}. Set it: if one more node fails, the cluster may take no commands`;
      host.report(createWarning('ClockSkewed', {}, message));
    }
  }
}
