import { median } from '../peers/statistics.js';
import type { Order, Origin, Sample } from './launch.js';

/** The samples of a group. Each method selects those whose orders have the given options. */
export class Figures {
  readonly #samples: readonly Sample[];

  constructor(samples: readonly Sample[]) {
    this.#samples = samples;
  }

  /** The order of the first sample, which has the sizes of the group. */
  get sizes(): Order {
    return this.#samples[0]!.order;
  }

  /** The values of a figure, in the order of the rounds. */
  values(name: string, options: Partial<Order> = {}): readonly number[] {
    return this.#samples
      .filter(({ order }) => Object.entries(options).every(([option, value]) => order[option] === value))
      .flatMap(({ figures }) => figures[name] ?? []);
  }

  /** NaN if the figure was not measured. Tables show that as a blank cell. */
  median(name: string, options: Partial<Order> = {}): number {
    return median(this.values(name, options));
  }
}

/** One line with the date and the machine. The commit is in the file of results. */
export function shownOrigin({ machine, versions, made }: Origin): string {
  const memory = `${Math.round(machine.memory / 2 ** 30)} GiB`;
  const where = `${machine.cores} × ${machine.cpu}, ${memory}, Node ${versions['node']}`;
  return `${made.slice(0, 10)}, ${where}`;
}
