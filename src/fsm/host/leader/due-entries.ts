import type { NodeMachine } from '../state/node-machines.js';
import type { TaskParts } from './leader-parts.js';
import { LeftWork } from './left-work.js';

/** The interval between attempts to delete an expired row whose deletion fails, in ms. */
const STUCK_MS = 10_000;

/** How often the leader checks whether the rebuild has ended for which a timer waits, in ms. */
const REBUILD_MS = 100;

/** Proposes the entries that are due: those that retry parked work, fire timers, and delete expired rows. */
export class DueEntries {
  readonly #parts: TaskParts;
  /** The time of the last entry for expired rows. */
  #expiredAt = -Infinity;
  #leftWork: LeftWork | undefined;

  constructor(parts: TaskParts) {
    this.#parts = parts;
  }

  /** Returns the time until the next entry is due, in ms. */
  async propose(machine: NodeMachine): Promise<number> {
    if (this.#leftWork?.machine !== machine) this.#leftWork = new LeftWork(this.#parts, machine);
    if (await this.#leftWork.retry()) return 0;
    return Math.min(await this.#fireTimers(machine), await this.#expireRows(machine));
  }

  async #fireTimers(machine: NodeMachine): Promise<number> {
    const { runtime, propose } = this.#parts;
    const at = runtime.clock();
    const { setup, writeSets } = machine.fsm;
    const dueMs = setup.timers.next() - at;
    if (dueMs > 0) return dueMs;
    if (setup.timers.isPostponed && writeSets!.rebuilds.isPending) return REBUILD_MS;
    await Promise.all(machine.fsm.timerEntries({ at }).map((payload) => propose(payload, machine)));
    return 0;
  }

  async #expireRows(machine: NodeMachine): Promise<number> {
    const { runtime, propose } = this.#parts;
    const at = runtime.clock();
    const { nextExpiry } = machine.fsm.setup.hosted;
    const dueMs = (nextExpiry <= this.#expiredAt ? this.#expiredAt + STUCK_MS : nextExpiry) - at;
    if (dueMs > 0) return dueMs;
    await propose({ kind: 'expire', at }, machine);
    this.#expiredAt = at;
    return 0;
  }
}
