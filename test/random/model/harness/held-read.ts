import { SlicedRead } from '../../../../src/history/sliced-read.js';
import { Turns } from '../../../../src/history/turns.js';
import { signal } from './outcome.js';

/** A read goes on by itself after this time, in ms, since another one may have been waiting for its turn already. */
const HELD_MS = 1000;

const holding = new Set<Hold>();

// A read that is held may have the turn that another one asks for.
// oxlint-disable-next-line typescript/unbound-method -- it is called with its object
const { take } = Turns.prototype;
Turns.prototype.take = function (this: Turns) {
  for (const hold of holding) hold.release();
  return take.call(this);
};

/** Holds a read of the past at one of the points where it can pause. A short one would end before the next step. */
export class Hold {
  readonly #released = signal();
  #left: number;

  /** @param pauses the number of points that the read passes first */
  constructor(pauses: number) {
    this.#left = pauses;
  }

  get isHolding(): boolean {
    return holding.has(this);
  }

  /** Applies to the read that `begin` starts. */
  on<A>(begin: () => A): A {
    const pacer = { isDue: () => this.#left-- === 0, pause: () => this.#pause() };
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
    const { steps } = SlicedRead.prototype;
    SlicedRead.prototype.steps = function <B>(this: SlicedRead, work: Parameters<typeof steps<B>>[0]) {
      Object.assign(this.pacer, pacer);
      return (steps<B>).call(this, work);
    };
    try {
      return begin();
    } finally {
      SlicedRead.prototype.steps = steps;
    }
  }

  release(): void {
    this.#released.resolve();
  }

  async #pause(): Promise<void> {
    holding.add(this);
    const timer = setTimeout(() => this.release(), HELD_MS);
    await this.#released.promise;
    clearTimeout(timer);
    holding.delete(this);
  }
}
