import type { SeededRandom } from './seeded-random.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** How unreliable the simulated network is. */
export interface NetworkFaults {
  /** Percentage of messages that are lost. Default: 3. */
  readonly lost: number;
  /** Percentage of messages that are delivered twice. Default: 2. */
  readonly repeated: number;
  /** Maximum delay of a message, in ms. Delays are random, so messages can overtake each other. Default: 20. */
  readonly delayMs: number;
}

export class Network<M> {
  /** The groups of nodes that can reach each other; undefined without a partition. */
  #groups: readonly (readonly string[])[] | undefined;

  constructor(
    readonly scheduler: VirtualTimeScheduler,
    readonly random: SeededRandom,
    readonly faults: NetworkFaults,
    readonly deliver: (to: string, message: M) => void | Promise<void>,
  ) {}

  /** Delivers messages only within each group of nodes. Nodes in no group are isolated. */
  partition(...groups: readonly (readonly string[])[]): void {
    this.#groups = groups;
  }

  heal(): void {
    this.#groups = undefined;
  }

  send(from: string, to: string, message: M): void {
    const { lost, repeated, delayMs } = this.faults;
    if (this.random.chance(lost)) return;
    const copies = this.random.chance(repeated) ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      this.scheduler.schedule(this.random.between(1, delayMs + 1), async () => {
        // Checked at delivery, so a partition also drops messages in transit.
        const isReachable = this.#groups?.some((group) => group.includes(from) && group.includes(to)) ?? true;
        if (isReachable) await this.deliver(to, message);
      });
    }
  }
}
