import type { Feature } from './feature.js';
import { ALL_KINDS } from './kinds.js';

/** Two features cross if both take effect within this many steps of one program. */
const NEAR = 8;

/** Counts the programs in which a feature has crossed another one or a kind of store. */
export class Crossings {
  readonly #counts = new Map<string, number>();
  readonly #rows: readonly string[];
  readonly #columns: readonly string[];

  constructor(features: readonly Feature[]) {
    const kindsOf = new Map(features.map(({ name, kinds = ALL_KINDS }): [string, readonly string[]] => [name, kinds]));
    this.#columns = [...kindsOf.keys()];
    this.#rows = [...this.#columns, ...ALL_KINDS];
    for (const [name, kinds] of kindsOf) {
      const others = [...kindsOf].filter(([other, its]) => other !== name && its.some((kind) => kinds.includes(kind)));
      for (const other of [...others.map(([one]) => one), ...kinds]) this.#counts.set(pair(name, other), 0);
    }
  }

  /** Begins a program. Returns a function to call when a feature takes effect. */
  begin(kind: string): (feature: string, step: number) => void {
    const lastSteps = new Map<string, number>();
    const crossed = new Set<string>();
    return (feature, step) => {
      const near = [...lastSteps].filter(([other, last]) => other !== feature && step - last <= NEAR);
      for (const one of [kind, ...near.map(([other]) => other)].map((other) => pair(feature, other))) {
        if (!crossed.has(one)) this.#counts.set(one, this.#counts.get(one)! + 1);
        crossed.add(one);
      }
      lastSteps.set(feature, step);
    };
  }

  /** The pairs that can cross, and have not. */
  get missing(): string[][] {
    return [...this.#counts].filter(([, count]) => count === 0).map(([one]) => one.split(' and '));
  }

  /** A table of the counts. A dot is a pair that cannot cross. */
  toString(): string {
    const width = String(Math.max(99, ...this.#counts.values())).length + 1;
    const line = (title: string, cells: readonly unknown[]): string =>
      title.padEnd(24) + cells.map((cell) => String(cell).padStart(width)).join('');
    const lines = this.#rows.map((row, i) =>
      line(
        `${i < this.#columns.length ? i + 1 : ''}`.padStart(2) + ` ${row}`,
        this.#columns.slice(0, i).map((column) => this.#counts.get(pair(row, column)) ?? '.'),
      ),
    );
    const numbers = this.#columns.map((_, i) => i + 1);
    return [line('', numbers), ...lines].join('\n');
  }
}

const pair = (a: string, b: string): string => [a, b].sort().join(' and ');
