import type { BatchValues } from '../platform/runtime/guarded-call.js';
import { seededRandom } from './seeded-random.js';

/** The clock and the `Math.random` of one function in one batch. Changing the seed changes the outcomes of entries. */
export class SeededValues implements BatchValues {
  readonly at: number;
  readonly #position: number;
  readonly #owner: string;
  #random: (() => number) | undefined;

  /**
   * @param position the offset of the batch, or the index of its entry
   * @param owner the name of the projection or the command
   */
  constructor(position: number, at: number, owner: string) {
    this.at = at;
    this.#position = position;
    this.#owner = owner;
  }

  random(): number {
    this.#random ??= seededRandom(`Math.random:${this.#position}:${this.at}:${this.#owner}`);
    return this.#random();
  }
}
