import type { NodeMachine } from '../state/node-machines.js';
import type { TaskParts } from './leader-parts.js';

/** Time between two entries with digests, in ms. */
export const CHECK_MS = 500;

/** How long the entries before an activation stay in the log for a member that has not applied it, in ms. */
const LAGGING_MS = 60_000;

/** Proposes the leader's outcome digests. The first check is sent even if empty, so that nodes learn the new term. */
export class Checks {
  readonly #parts: TaskParts;
  /** When the last check was applied. Times in this class come from the monotonic clock. */
  #checkedAt = -Infinity;
  /** The index of the newest activation, and when this leader first saw it. */
  #activation = { index: -1, seenAt: 0 };

  constructor(parts: TaskParts) {
    this.#parts = parts;
  }

  async proposeIfDue(machine: NodeMachine): Promise<void> {
    const { state, runtime } = this.#parts;
    const { digests } = state.agreement;
    if (runtime.elapsed() - this.#checkedAt < CHECK_MS && !digests.hasFullCheck) return;
    const obsolete = this.#obsolete(machine.fsm.setup.hosted.release.since);
    if (this.#checkedAt > -Infinity && digests.size === 0 && obsolete <= state.obsolete) return;
    await this.propose(machine, obsolete);
  }

  async propose(machine: NodeMachine, obsolete = 0): Promise<void> {
    const { state, runtime, propose } = this.#parts;
    const { digests, judgement } = state.agreement;
    const listed = digests.toCheck(judgement.omitsTexts === true);
    await propose({ kind: 'check', lineage: machine.fsm.store.lineage, obsolete, ...listed }, machine);
    this.#checkedAt = runtime.elapsed();
  }

  /** The index up to which the log may be compacted; 0 while a lagging member would then have to copy history. */
  #obsolete(index: number): number {
    const { runtime, members, state } = this.#parts;
    if (state.agreement.hasDiverged) return 0;
    if (this.#activation.index !== index) this.#activation = { index, seenAt: runtime.elapsed() };
    const isApplied = members.statuses().every(({ appliedIndex = 0 }) => appliedIndex >= index);
    return isApplied || runtime.elapsed() - this.#activation.seenAt > LAGGING_MS ? index : 0;
  }
}
