import { SeededRandom } from '../../../src/tools/testing/cluster/seeded-random.js';

/** Random numbers that depend only on a seed. */
export class TestRandom extends SeededRandom {
  /** An integer from 0 (inclusive) to `limit` (exclusive). */
  below(limit: number): number {
    return this.between(0, limit);
  }

  /** @param probability of `true`, from 0 to 1 */
  bool(probability: number): boolean {
    return this.next() < probability;
  }
}
