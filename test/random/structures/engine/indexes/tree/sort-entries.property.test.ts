import { compareKeys, type Key } from '../../../../../../src/codecs/keys/key.js';
import { encodePrefix } from '../../../../../../src/engine/indexes/tree/key-prefix.js';
import { EntryBuffer } from '../../../../../../src/engine/indexes/tree/entry-buffer.js';
import { sortEntries } from '../../../../../../src/engine/indexes/tree/sort-entries.js';
import { KEY_GENERATORS, mixedKeys, type KeyGenerator } from '../../../../../support/random/difficult-keys.js';
import { assertSameList, testAgainstModel, type ModelTest } from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

/** Up to 32 entries are sorted by insertion, more by radix, with digits that grow until there are 2,048. */
const LENGTHS = [2, 7, 8, 32, 33, 100, 900, 900, 2_047, 2_048, 6_000];

/** Compares the sort with `Array.sort`. Each operation adds one entry to the next list. */
class SortEntriesTest implements ModelTest {
  readonly #random: TestRandom;
  #keys: Key[] = [];
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  #order: 'up' | 'down' | 'any' = 'any';
  #length = 2;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    const n = this.#keys.length;
    const position = this.#order === 'up' ? n : this.#order === 'down' ? 10_000 - n : this.#random.below(2 ** 21);
    this.#keys.push(this.#keyGenerator(this.#random, position));
    if (this.#keys.length < this.#length) return;
    this.check();
    this.#keys = [];
    this.#length = this.#random.pick(LENGTHS);
    this.#keyGenerator = this.#random.pick(KEY_GENERATORS);
    if (this.#random.bool(0.1)) this.#keyGenerator = mixedKeys;
    this.#order = this.#random.pick(['up', 'down', 'any', 'any', 'any']);
  }

  check(): void {
    const keys = this.#keys;
    const compare = (a: number, b: number) => compareKeys(keys[a]!, keys[b]!) || a - b;
    const entries = new EntryBuffer();
    const prefix = new Float64Array(3);
    for (const [ref, key] of keys.entries()) {
      encodePrefix(key, false, 0x00, prefix);
      entries.add(prefix, ref, 2 * ref);
    }
    // Refs are indexes.
    const ties = {
      compareRefs: compare,
      encodePrefix: (ref: number, skip: number, into: Float64Array) =>
        encodePrefix(keys[ref]!, false, 0x00, into, skip),
    };
    const order = sortEntries(entries, ties).subarray(0, keys.length);
    assertSameList(order, [...keys.keys()].sort(compare), 'order');
  }
}

testAgainstModel('sortEntries', (random) => new SortEntriesTest(random));
