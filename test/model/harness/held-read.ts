import { SlicedRead } from '../../../src/features/past-states/sliced-read.js';
import { signal } from './outcome.js';

/** Other reads may wait for the one that is held, so it goes on by itself after this time, in ms. */
const HELD_MS = 100;

/** Holds a read of the past at one of the points where it can pause. A short one would end before the next step. */
export class Hold {
  isHolding = false;
  readonly #released = signal();
  #left: number;

  /** @param pauses the number of points that the read passes first */
  constructor(pauses: number) {
    this.#left = pauses;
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
    const timer = setTimeout(this.#released.resolve, HELD_MS);
    this.isHolding = true;
    await this.#released.promise;
    this.isHolding = false;
    clearTimeout(timer);
  }
}
