import { MemoirError } from '../../../core/facade.js';
import type { Runtime } from '../runtime.js';
import type { NodeState } from '../state/node-state.js';

/** How long a clock must differ before that is reported, in ms. A delayed report looks like a slow clock. */
const LASTING_MS = 4000;

/** Warns once about each member whose clock is wrong: on that member, and on the leader. */
export class ClockWarnings {
  readonly #state: NodeState;
  readonly #runtime: Runtime;
  readonly #skewMax: number;
  /** When the warning for a member is due; Infinity once it was given. */
  readonly #dueAt = new Map<string, number>();

  constructor(state: NodeState, runtime: Runtime, skewMax: number) {
    this.#state = state;
    this.#runtime = runtime;
    this.#skewMax = skewMax;
  }

  /** Call when the leader has sent the members. A leader takes commands only if a majority confirms its clock. */
  check(own: string): void {
    const state = this.#state;
    const now = this.#runtime.elapsed();
    for (const { id, isReachable, clockSkewMs = 0 } of state.members) {
      const isSkewed = isReachable && state.leaderNotReady === undefined && Math.abs(clockSkewMs) > this.#skewMax;
      if (!isSkewed) this.#dueAt.delete(id);
      else if (!this.#dueAt.has(id)) this.#dueAt.set(id, now + LASTING_MS);
      if (now < (this.#dueAt.get(id) ?? Infinity) || (id !== own && state.leader !== own)) continue;
      this.#dueAt.set(id, Infinity);
      const skew = `${Math.abs(clockSkewMs)} ms ${clockSkewMs > 0 ? 'ahead of' : 'behind'} the leader's`;
      const message = `the clock of ${id} is ${skew}. Set it: if one more node fails, the cluster may take no commands`;
      state.report(new MemoirError('LogRefused', message, { reason: 'ClockSkewed', isWarning: true }));
    }
  }
}
