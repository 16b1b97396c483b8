import { OUTBOX } from '../../outbox-command.js';
import { RETRY_TIMER } from '../../retry-timer-command.js';
import type { NodeMachine } from '../state/node-machines.js';
import type { TaskParts } from './leader-parts.js';

/** The interval between attempts to delete an expired row whose deletion fails, in ms. */
const STUCK_MS = 10_000;

/** How often the leader checks whether the rebuild has ended for which a timer waits, in ms. */
const REBUILD_MS = 100;

/** The most entries in one step of the leader. */
const RETRIES_MAX = 256;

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

/**
 * Retries the timers and deliveries that an earlier release has parked because it lacked their definitions, if the
 * active release has them. The active release parks no such work, so one search for each machine finds all of it.
 */
class LeftWork {
  readonly machine: NodeMachine;
  readonly #parts: TaskParts;
  /** The inputs of the entries that are yet to be applied. */
  readonly #timers: unknown[];
  readonly #deliveries: unknown[];

  constructor(parts: TaskParts, machine: NodeMachine) {
    const { timers, effects } = machine.fsm.setup;
    this.machine = machine;
    this.#parts = parts;
    this.#timers = [...timers.leftKeys()];
    this.#deliveries = effects?.leftRetries() ?? [];
  }

  /** Returns true if it has proposed entries. */
  async retry(): Promise<boolean> {
    if (this.#timers.length > 0) await this.#propose(RETRY_TIMER, this.#timers);
    else if (this.#deliveries.length > 0) await this.#propose(OUTBOX, this.#deliveries);
    else return false;
    return true;
  }

  /** Proposes retries. After a failure, the inputs stay listed: retrying work that is not parked has no effect. */
  async #propose(command: string, inputs: unknown[]): Promise<void> {
    const { runtime, propose } = this.#parts;
    const at = runtime.clock();
    const entries = inputs.slice(0, RETRIES_MAX).map((input) => this.machine.fsm.encode(command, input, { at }));
    await Promise.all(entries.map((entry) => propose(entry, this.machine)));
    inputs.splice(0, entries.length);
  }
}
