import { median } from '../peers/statistics.js';
import type { Order, Origin, RunResults, Sample } from './launch.js';

/** Samples, grouped by job. */
export class Figures {
  readonly #samples: ReadonlyMap<string, readonly Sample[]>;

  constructor(samples: readonly Sample[]) {
    this.#samples = groups(samples);
  }

  /** The jobs of a part, by number of rows. */
  orders(part: string): readonly Order[] {
    return [...this.#samples.values()]
      .map((group) => group[0]!.order)
      .filter((order) => order.part === part)
      .toSorted((a, b) => a.rows - b.rows);
  }

  /** The first job of a part that has these options. */
  find(part: string, options: Readonly<Record<string, unknown>> = {}): Order | undefined {
    return this.orders(part).find((order) => Object.entries(options).every(([name, value]) => order[name] === value));
  }

  median(order: Order, name: string): number | undefined {
    const values = this.byRound(order, name);
    return values.length === 0 ? undefined : median(values);
  }

  /** The value in each round. */
  byRound(order: Order, name: string): readonly number[] {
    return this.#of(order).flatMap(({ figures }) => figures[name] ?? []);
  }

  max(order: Order, name: string): number {
    return Math.max(...this.#of(order).map(({ figures }) => figures[name] ?? NaN));
  }

  /** The values of all rounds that each process measured. */
  series(order: Order, name: string): readonly number[] {
    return this.#of(order).flatMap(({ series }) => series?.[name] ?? []);
  }

  rounds(order: Order): number {
    return this.#of(order).length;
  }

  #of(order: Order): readonly Sample[] {
    return this.#samples.get(keyOf(order)) ?? [];
  }
}

/** One line with the date and the machine. The commit is in the file of results. */
export function shownOrigin({ machine, versions, made }: Origin): string {
  const memory = `${Math.round(machine.memory / 2 ** 30)} GiB`;
  const where = `${machine.cores} × ${machine.cpu}, ${memory}, Node ${versions['node']}`;
  return `${made.slice(0, 10)}, ${where}`;
}

/** Prints the tables of a run, and where it was made. */
export function print(run: RunResults, report: (figures: Figures) => string): void {
  const method = 'Values are medians of the rounds, ratios are medians of the ratios within a round [95 % interval].';
  const mode = 'memoir runs in production mode unless the default mode is named.';
  console.log(`${report(new Figures(run.samples))}\n\n${method} ${mode} Measured on ${shownOrigin(run)}.`);
}

/** Identifies a job; the heap size is not part of it. */
function keyOf(order: Order): string {
  return JSON.stringify({ ...order, heap: undefined });
}

function groups(samples: readonly Sample[]): ReadonlyMap<string, readonly Sample[]> {
  const found = new Map<string, Sample[]>();
  for (const sample of samples) {
    const key = keyOf(sample.order);
    found.set(key, [...(found.get(key) ?? []), sample]);
  }
  return found;
}
