import { compareKeys, type Key } from '../../../../../../src/codecs/keys/key.js';
import { checkTree, treeEntries } from '../../../../../../src/engine/consistency/check-tree.js';
import type { EntryKeyReader } from '../../../../../../src/engine/indexes/tree/bulk-load.js';
import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { encodePrefix } from '../../../../../../src/engine/indexes/tree/key-prefix.js';
import type { RangeBound } from '../../../../../../src/codecs/keys/key-range.js';
import type { EntryPosition } from '../../../../../../src/engine/indexes/tree/leaf-storage.js';
import { OrderedTree } from '../../../../../../src/engine/indexes/tree/ordered-tree.js';
import {
  boundNear,
  KEY_GENERATORS,
  compareToBound,
  mixedKeys,
  type KeyGenerator,
} from '../../../../../support/random/difficult-keys.js';
import {
  assertSame,
  assertSameList,
  testAgainstModel,
  type ModelTest,
} from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

const SIZE_MAX = 16_000;

interface Entry {
  readonly key: Key;
  readonly ref: number;
  readonly added: number;
}

/** The share of inserts and removals in a phase (the rest are reads), and its length in operations. */
interface Phase {
  readonly insert: number;
  readonly remove: number;
  readonly lengthMin: number;
  readonly lengthMax: number;
}

const PHASES: readonly Phase[] = [
  { insert: 0.8, remove: 0.15, lengthMin: 500, lengthMax: 4_000 },
  { insert: 1, remove: 0, lengthMin: 10, lengthMax: 400 },
  { insert: 1, remove: 0, lengthMin: 1_100, lengthMax: 2_500 },
  { insert: 1, remove: 0, lengthMin: 5_100, lengthMax: 6_500 },
  { insert: 1, remove: 0, lengthMin: 5_100, lengthMax: 6_500 },
  { insert: 0.45, remove: 0.45, lengthMin: 500, lengthMax: 3_000 },
  { insert: 0.6, remove: 0.4, lengthMin: 100, lengthMax: 2_000 },
  { insert: 0.1, remove: 0.1, lengthMin: 300, lengthMax: 1_000 },
  { insert: 0.1, remove: 0.85, lengthMin: 1_000, lengthMax: 4_000 },
];
/** Lasts until the tree is empty. */
const EMPTYING: Phase = { insert: 0, remove: 0.99, lengthMin: 2 * SIZE_MAX, lengthMax: 2 * SIZE_MAX };

function keysOf(keys: readonly Key[]): EntryKeyReader {
  return {
    fullKey: (ref) => keys[ref]!,
    encodePrefix: (ref, skip, into) => encodePrefix(keys[ref]!, false, 0x00, into, skip),
  };
}

/**
 * Compares a tree with a sorted array. The phases load, change, read and empty the tree, with keys of one kind or of
 * all kinds. Some pending and deferred entries are removed before the first read.
 */
class OrderedTreeTest implements ModelTest {
  readonly #random: TestRandom;
  /** By ref; a key stays readable after its entry is removed. */
  readonly #keys: Key[] = [];
  readonly #freeRefs: number[] = [];
  readonly #model: Entry[] = [];
  readonly #tree = new OrderedTree(keysOf(this.#keys));
  readonly #otherKeys: Key[] = [];
  /** The entries added last, which may still be pending. */
  #newest: Entry[] = [];
  #held: { readonly position: EntryPosition; readonly ref: number; readonly revision: number } | undefined;
  #phase = PHASES[0]!;
  #remaining = 0;
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  #order: 'ascending' | 'descending' | 'random' = 'random';
  readonly #taken = new EntryArray(1);
  readonly #prefix = new Float64Array(3);
  #isLoading = false;
  #removeFrom: 'first' | 'last' | 'any' | 'newest' | 'hole' = 'any';
  /** Entries before this index are removed one by one, which empties leaves between full ones. */
  #hole = 0;
  #holeLeft = 0;
  #counter = 2 ** 20;
  #version = 0;

  constructor(random: TestRandom) {
    this.#random = random;
    for (const generate of KEY_GENERATORS) for (let i = 0; i < 20; i++) this.#otherKeys.push(generate(random, i));
  }

  operate(): void {
    const nothingToRemove = this.#model.length === 0 && this.#phase.remove > this.#phase.insert;
    if (this.#remaining-- === 0 || nothingToRemove) this.#startPhase();
    const choice = this.#random.next();
    if (choice < this.#phase.insert) this.#insert();
    else if (choice < this.#phase.insert + this.#phase.remove) this.#remove();
    else this.#read();
    assertSame(this.#tree.size, this.#model.length, 'size');
    this.#checkHeld();
  }

  check(): void {
    if (this.#phase.insert < 1) this.#checkAll(); // A load must not be interrupted by reads.
  }

  #checkAll(): void {
    assertSameList(
      [...treeEntries(this.#tree)].map(([ref]) => ref),
      this.#refs(0, this.#model.length),
      'refs',
    );
    checkTree(this.#tree);
  }

  #startPhase(): void {
    const random = this.#random;
    if (this.#phase.insert === 1 && random.bool(0.5)) this.#checkAll();
    const isFull = random.bool(0.1) || this.#model.length > SIZE_MAX - 6_500;
    this.#phase = isFull && this.#model.length > 0 ? EMPTYING : random.pick(PHASES);
    this.#remaining = this.#phase.lengthMin + random.below(this.#phase.lengthMax - this.#phase.lengthMin + 1);
    this.#isLoading = random.bool(0.3);
    this.#order = random.pick(['ascending', 'descending', 'random', 'random', 'random']);
    this.#removeFrom = random.pick(['first', 'last', 'any', 'any', 'newest', 'hole', 'hole']);
    if (this.#model.length === 0 || this.#phase.insert === 1 || random.bool(0.2)) {
      this.#keyGenerator = random.bool(0.15) ? mixedKeys : random.pick(KEY_GENERATORS);
    }
  }

  #nextKey(): Key {
    this.#counter += this.#order === 'ascending' ? 1 : this.#order === 'descending' ? -1 : 0;
    return this.#keyGenerator(this.#random, this.#order === 'random' ? this.#random.below(2 ** 21) : this.#counter);
  }

  #insert(): void {
    const random = this.#random;
    const ref = (random.bool(0.8) ? this.#freeRefs.pop() : undefined) ?? this.#keys.length;
    // The entries of a load have the same version, but for a few here.
    const added = (this.#version += this.#isLoading ? +random.bool(0.001) : random.below(2));
    const entry = { key: this.#nextKey(), ref, added };
    this.#keys[ref] = entry.key;
    this.#model.splice(this.#indexOf(entry), 0, entry);
    this.#newest.push(entry);
    if (this.#isLoading) this.#tree.load(ref, added);
    else this.#tree.insert(ref, added);
    if (random.bool(0.001)) this.#tree.catchUp();
    if (this.#phase.insert < 1 && random.bool(0.01)) this.#flush();
  }

  #flush(): void {
    if (this.#random.bool(0.5)) this.#tree.flush();
    else this.#tree.flush(1 + this.#random.below(100));
  }

  #remove(): void {
    if (this.#model.length === 0) return;
    const at = this.#indexToRemove();
    const [{ key, ref, added }] = this.#model.splice(at, 1) as [Entry];
    this.#tree.remove(ref, this.#taken);
    assertSame(this.#taken.refs[0], ref, 'the removed ref');
    assertSame(this.#taken.addedAt(0), added, 'the version of the removed entry');
    encodePrefix(key, false, 0x00, this.#prefix);
    assertSameList([...this.#taken.numbers.subarray(0, 3)], [...this.#prefix], 'the prefix of the removed entry');
    this.#freeRefs.push(ref);
  }

  #indexToRemove(): number {
    const { length } = this.#model;
    if (this.#removeFrom === 'first') return 0;
    if (this.#removeFrom === 'last') return length - 1;
    if (this.#removeFrom === 'newest') {
      for (let entry = this.#newest.pop(); entry !== undefined; entry = this.#newest.pop()) {
        const before = this.#random.bool(0.3) ? this.#newest.pop() : undefined; // sometimes the second newest
        const at = this.#indexOf(before ?? entry);
        if (before !== undefined) this.#newest.push(entry);
        if (this.#model[at] === (before ?? entry)) return at;
      }
    }
    if (this.#removeFrom === 'hole') return this.#indexInHole();
    return this.#random.below(length);
  }

  #indexInHole(): number {
    const { length } = this.#model;
    if (this.#holeLeft-- <= 0) {
      checkTree(this.#tree);
      this.#hole = this.#random.below(length) + 1;
      this.#holeLeft = 50 + this.#random.below(300);
    }
    this.#hole = this.#hole > 1 ? Math.min(this.#hole, length) - 1 : length - 1;
    return this.#hole;
  }

  #read(): void {
    this.#newest = [];
    const low = this.#randomBound();
    const high = this.#randomBound();
    const from = { leaf: 0, at: 0 };
    const to = { leaf: 0, at: 0 };
    this.#tree.seek(low, from);
    this.#tree.seek(high, to);
    const first = this.#firstAfter(low);
    const last = this.#firstAfter(high);
    this.#comparePosition(from, first);
    this.#comparePosition(to, last);
    assertSame(this.#tree.countBetween(low, high), Math.max(0, last - first), 'countBetween');
    const choice = this.#random.below(3);
    if (choice === 0) this.#walk(from, first);
    else if (choice === 1) this.#take(from, to, first, last);
    else this.#compareBound(from, first, high);
  }

  /** Moves some entries forwards or backwards. */
  #walk(position: EntryPosition, from: number): void {
    let at = from;
    const forward = this.#random.bool(0.5);
    for (let left = this.#random.below(200); left > 0; left--) {
      if (forward) {
        if (at === this.#model.length) break;
        this.#tree.next(position);
        at++;
      } else {
        assertSame(this.#tree.leaves.previous(position), at > 0, 'previous');
        if (at === 0) return;
        at--;
      }
      this.#comparePosition(position, at);
    }
    if (at === this.#model.length) return;
    this.#held = { position, ref: this.#model[at]!.ref, revision: this.#tree.revision };
  }

  #take(from: EntryPosition, to: EntryPosition, first: number, last: number): void {
    let at = first;
    for (let left = this.#random.below(6); left > 0; left--) {
      const room = this.#random.bool(0.5) ? this.#random.below(8) : this.#random.below(400);
      const refs = new Int32Array(room + 1).fill(-7);
      const taken = this.#tree.leaves.take(from, to, refs, room);
      assertSameList(refs.subarray(0, taken), this.#refs(at, Math.min(at + room, Math.max(last, at))), 'take');
      assertSame(refs[room], -7, 'the element after the last');
      at += taken;
      this.#comparePosition(from, at);
    }
  }

  #compareBound(position: EntryPosition, at: number, bound: RangeBound): void {
    const entry = this.#model[at];
    if (entry === undefined) return;
    // A bound with side 0 is a complete key, and no key of an index begins with another.
    const isComparable = bound.side !== 0 || entry.key.length <= bound.parts.length;
    if (isComparable)
      assertSame(
        Math.sign(this.#tree.compareAt(position, bound)) + 0,
        Math.sign(compareToBound(entry.key, bound)) + 0,
        'compareAt',
      );
  }

  /** A position is valid until `revision` changes. */
  #checkHeld(): void {
    if (this.#held === undefined) return;
    if (this.#held.revision === this.#tree.revision)
      assertSame(this.#tree.refAt(this.#held.position), this.#held.ref, 'the held position');
    else this.#held = undefined;
  }

  /** Checks that a position of the tree corresponds to this index of the model. */
  #comparePosition(position: EntryPosition, at: number): void {
    const entry = this.#model[at];
    assertSame(this.#tree.isAtEnd(position), entry === undefined, 'isAtEnd');
    if (entry === undefined) return;
    assertSame(this.#tree.refAt(position), entry.ref, 'refAt');
    assertSame(this.#tree.addedAt(position), entry.added, 'addedAt');
  }

  #randomBound(): RangeBound {
    const random = this.#random;
    const near = random.bool(0.8) && this.#model.length > 0;
    return boundNear(near ? random.pick(this.#model).key : random.pick(this.#otherKeys), random);
  }

  #refs(from: number, to: number): number[] {
    return this.#model.slice(from, to).map(({ ref }) => ref);
  }

  #indexOf({ key, ref }: Entry): number {
    return this.#firstWhere((entry) => (compareKeys(entry.key, key) || entry.ref - ref) >= 0);
  }

  #firstAfter(bound: RangeBound): number {
    return this.#firstWhere((entry) => compareToBound(entry.key, bound) >= 0);
  }

  #firstWhere(isBeyond: (entry: Entry) => boolean): number {
    let low = 0;
    let high = this.#model.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBeyond(this.#model[middle]!)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

testAgainstModel('OrderedTree', (random) => new OrderedTreeTest(random));
