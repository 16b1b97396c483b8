import { it } from 'vitest';

import { randomSeed, testSeeds } from './random-seed.js';
import { TestRandom } from './test-random.js';

const OPERATIONS = 50_000;
const CHECK_EVERY = 2_500;

/** A data structure and a simple model of it. Both methods throw if the two differ. */
export interface ModelTest {
  /** Applies a random operation to both, and compares the results. */
  operate(): void;
  /** Compares the whole content. */
  check(): void;
}

/** Defines a test for each of `testSeeds`. */
export function testAgainstModel(name: string, create: (random: TestRandom) => ModelTest): void {
  console.info(
    `${name}: random seed ${randomSeed}; to repeat: MEMOIR_SEED=${randomSeed} npm run test:project -- structures`,
  );
  for (const seed of testSeeds) {
    it(`${name} behaves like its model for ${OPERATIONS} random operations, seed ${seed}`, () => {
      const test = create(new TestRandom(seed));
      let operation = 0;
      try {
        while (operation++ < OPERATIONS) {
          test.operate();
          if (operation % CHECK_EVERY === 0) test.check();
        }
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error);
        throw new Error(`${name}, seed ${seed}, operation ${operation}: ${message}`, { cause: error });
      }
    });
  }
}

/** Throws if two values differ by `Object.is`. `expect` would take longer than the tested operations. */
export function assertSame(actual: unknown, expected: unknown, what: string): void {
  if (!Object.is(actual, expected)) throw new Error(`${what} is ${String(actual)}, expected ${String(expected)}`);
}

/** Throws if two lists differ in length or in an element. */
export function assertSameList(actual: ArrayLike<unknown>, expected: ArrayLike<unknown>, what: string): void {
  for (let i = 0; i < Math.min(actual.length, expected.length); i++)
    assertSame(actual[i], expected[i], `${what}[${i}]`);
  assertSame(actual.length, expected.length, `${what}.length`);
}
