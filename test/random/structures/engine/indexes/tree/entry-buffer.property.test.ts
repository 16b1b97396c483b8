import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { EntryBuffer } from '../../../../../../src/engine/indexes/tree/entry-buffer.js';
import {
  assertSame,
  assertSameList,
  testAgainstModel,
  type ModelTest,
} from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

interface Entry {
  readonly prefix: readonly number[];
  readonly ref: number;
  readonly added: number;
}

/** Compares an entry buffer with a plain array, from no entries to several chunks. */
class EntryBufferTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #buffer = new EntryBuffer();
  #model: Entry[] = [];
  readonly #taken = new EntryArray(1);
  #grows = true;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    const random = this.#random;
    if (random.bool(0.0001)) this.#grows = !this.#grows;
    if (random.bool(0.0001)) this.#clear();
    else if (random.bool(this.#grows ? 0.9 : 0.1)) this.#add();
    else if (this.#model.length > 0) this.#remove();
    assertSame(this.#buffer.length, this.#model.length, 'length');
  }

  check(): void {
    for (const [at, { prefix, ref, added }] of this.#model.entries()) {
      const chunk = this.#buffer.chunkOf(at);
      const i = this.#buffer.indexInChunk(at);
      assertSameList(chunk.numbers.subarray(4 * i, 4 * i + 4), [...prefix, added], 'numbers');
      assertSame(chunk.refs[i], ref, 'ref');
      assertSame(this.#buffer.refAt(at), ref, 'refAt');
    }
  }

  #add(): void {
    const random = this.#random;
    const prefix = [random.below(2 ** 48), random.below(2 ** 48), random.below(2 ** 48)];
    const entry = { prefix, ref: random.below(2 ** 30), added: random.below(2 ** 50) };
    this.#model.push(entry);
    if (random.bool(0.5)) {
      const at = this.#buffer.add(Float64Array.from(prefix), entry.ref, entry.added);
      assertSame(at, this.#model.length - 1, 'add');
      return;
    }
    const others = new EntryArray(3);
    others.set(1, Float64Array.from(prefix), 7, entry.added);
    assertSame(this.#buffer.addFrom(others, 1, entry.ref), this.#model.length - 1, 'addFrom');
  }

  #remove(): void {
    const at = this.#random.below(this.#model.length);
    const { prefix, ref, added } = this.#model[at]!;
    const last = this.#model.pop()!;
    if (at < this.#model.length) this.#model[at] = last;
    this.#buffer.remove(at, this.#taken);
    assertSameList(this.#taken.numbers, [...prefix, added], 'the numbers of the removed entry');
    assertSame(this.#taken.refs[0], ref, 'the ref of the removed entry');
  }

  #clear(): void {
    const capacityMax = this.#random.below(20_000);
    const { bytes } = this.#buffer;
    this.#buffer.clear(capacityMax);
    this.#model = [];
    // An entry takes 36 bytes, and capacity for 32 is kept.
    assertSame(this.#buffer.bytes, bytes > 36 * Math.max(32, capacityMax) ? 36 * 32 : bytes, 'bytes after clear');
  }
}

testAgainstModel('EntryBuffer', (random) => new EntryBufferTest(random));
