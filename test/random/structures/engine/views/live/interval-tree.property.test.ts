import type { Key } from '../../../../../../src/codecs/keys/key.js';
import type { RangeBound, KeyInterval } from '../../../../../../src/codecs/keys/key-range.js';
import { IntervalTree, type IntervalEntry } from '../../../../../../src/engine/views/live/interval-tree.js';
import {
  boundNear,
  KEY_GENERATORS,
  compareToBound,
  type KeyGenerator,
} from '../../../../../support/random/difficult-keys.js';
import {
  assertSame,
  assertSameList,
  testAgainstModel,
  type ModelTest,
} from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

const SIZE_MAX = 150;
/** The number of parts of each key. Bounds may have fewer. */
const WIDTH = 3;

interface Owned {
  readonly owner: number;
  readonly interval: KeyInterval;
  readonly entry: IntervalEntry<number>;
}

/** Compares the intervals that contain a key with those found by a search through a list. */
class IntervalTreeTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #tree = new IntervalTree<number>();
  readonly #entries: Owned[] = [];
  #nextOwner = 0;
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  #keyRange = 10;
  #addRate = 0.5;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    if (this.#random.bool(0.4)) this.#find(this.#key());
    else if (this.#random.bool(this.#addRate)) this.#add();
    else this.#remove();
    assertSame(this.#tree.size, new Set(this.#entries.map(({ entry }) => entry)).size, 'size');
  }

  check(): void {
    for (const { interval } of this.#entries) {
      this.#find(this.#complete(interval.low.parts));
      this.#find(this.#complete(interval.high.parts));
    }
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 100 + random.below(2_000);
    this.#addRate = random.pick([0, 0.3, 0.5, 0.5, 0.7, 0.95]);
    this.#keyGenerator = random.pick(KEY_GENERATORS);
    this.#keyRange = random.pick([3, 50, 2 ** 21]);
  }

  #key(): Key {
    return this.#complete(this.#keyGenerator(this.#random, this.#random.below(this.#keyRange)));
  }

  #complete(parts: Key): Key {
    return [...parts, ...Array.from({ length: WIDTH - parts.length }, () => this.#random.below(3))];
  }

  #randomBound(): RangeBound {
    const bound = boundNear(this.#key(), this.#random);
    return bound.side === 0 ? { ...bound, side: this.#random.bool(0.5) ? -1 : 1 } : bound;
  }

  #interval(): KeyInterval {
    const random = this.#random;
    const low = this.#randomBound();
    // All keys with a common prefix; an existing interval; or any two bounds, which may be in the wrong order.
    if (random.bool(0.4)) return { low: { ...low, side: -1 }, high: { ...low, side: 1 } };
    if (random.bool(0.1) && this.#entries.length > 0) return random.pick(this.#entries).interval;
    return { low, high: this.#randomBound() };
  }

  #add(): void {
    if (this.#entries.length === SIZE_MAX) return this.#remove();
    const [owner, interval] = [this.#nextOwner++, this.#interval()];
    this.#entries.push({ owner, interval, entry: this.#tree.add(interval, owner) });
  }

  #remove(): void {
    if (this.#entries.length === 0) return;
    const at = this.#random.below(this.#entries.length);
    const [{ owner, entry }] = this.#entries.splice(at, 1) as [Owned];
    this.#tree.remove(entry, owner);
  }

  #find(key: Key): void {
    const found: number[] = [];
    this.#tree.findContaining(key, (owner) => found.push(owner));
    const within = ({ low, high }: KeyInterval) => compareToBound(key, low) >= 0 && compareToBound(key, high) <= 0;
    const expected = this.#entries.filter(({ interval }) => within(interval)).map(({ owner }) => owner);
    const ascending = (a: number, b: number) => a - b;
    assertSameList(found.sort(ascending), expected.sort(ascending), 'the owners of intervals that contain the key');
  }
}

testAgainstModel('IntervalTree', (random) => new IntervalTreeTest(random));
