import { TestRandom } from '../../../support/random/test-random.js';

/** FNV-1a. */
function hash(text: string): number {
  let sum = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) sum = Math.imul(sum ^ text.charCodeAt(i), 0x01000193);
  return sum;
}

/**
 * Random choices that depend on a label, and not on earlier choices. A step therefore does much the same when other
 * steps are removed from its life.
 */
export class Dice {
  /** @param step the number of the step, from which it makes new names */
  constructor(
    readonly step: number,
    readonly label: string,
  ) {}

  for(label: string | number): Dice {
    return new Dice(this.step, `${this.label}/${label}`);
  }

  below(label: string, limit: number): number {
    return new TestRandom(hash(`${this.label}/${label}`)).below(limit);
  }

  chance(label: string, percent: number): boolean {
    return this.below(label, 100) < percent;
  }

  oneOf<const A>(label: string, choices: readonly A[]): A {
    return choices[this.below(label, choices.length)]!;
  }

  /** Picks the same candidate whichever of the others are missing. */
  pick<A>(candidates: readonly A[], labelOf: (candidate: A) => string | number): A | undefined {
    const rankOf = (candidate: A) => this.below(`pick ${labelOf(candidate)}`, 2 ** 30);
    return candidates.toSorted((a, b) => rankOf(a) - rankOf(b))[0];
  }
}
