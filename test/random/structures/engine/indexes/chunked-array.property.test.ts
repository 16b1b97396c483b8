import { ChunkedArray } from '../../../../../src/engine/indexes/chunked-array.js';
import { assertSame, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

class ChunkedArrayTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #array = new ChunkedArray<number>();
  readonly #model: (number | undefined)[] = [];

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    const random = this.#random;
    // Mostly writes an existing index or the next one, and sometimes skips some.
    const skipped = random.bool(0.01) ? random.below(3000) : 0;
    const at = random.bool(0.6) ? random.below(this.#model.length + 1) : this.#model.length + skipped;
    const value = random.bool(0.1) ? undefined : random.next();
    while (this.#model.length < at) this.#model.push(undefined);
    this.#model[at] = value;
    this.#array.set(at, value);
    assertSame(this.#array.length, this.#model.length, 'length');
    const other = random.below(this.#model.length);
    assertSame(this.#array.at(other), this.#model[other], `at(${other})`);
  }

  check(): void {
    let count = 0;
    for (const [at, value] of this.#array.entries()) {
      assertSame(at, count++, 'the index of a value');
      assertSame(value, this.#model[at], `value ${at}`);
    }
    assertSame(count, this.#model.length, 'the number of entries');
  }
}

testAgainstModel('ChunkedArray', (random) => new ChunkedArrayTest(random));
