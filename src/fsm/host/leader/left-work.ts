import { OUTBOX } from '../../outbox-command.js';
import { RETRY_TIMER } from '../../retry-timer-command.js';
import type { NodeMachine } from '../state/node-machines.js';
import type { TaskParts } from './leader-parts.js';

/** The most entries in one step of the leader. */
const RETRIES_MAX = 256;

/**
 * Retries the timers and deliveries that an earlier release has parked because it lacked their definitions, if the
 * active release has them. The active release parks no such work, so one search for each machine finds all of it.
 */
export class LeftWork {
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
