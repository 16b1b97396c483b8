import { describe, expect, it } from 'vitest';

import { checkTree, treeEntries } from '../../../../../src/engine/consistency/check-tree.js';
import { EntryArray } from '../../../../../src/engine/indexes/tree/entry-array.js';
import { encodePrefix } from '../../../../../src/engine/indexes/tree/key-prefix.js';
import { OrderedTree } from '../../../../../src/engine/indexes/tree/ordered-tree.js';
import { TestRandom } from '../../../../support/random/test-random.js';

const OPERATIONS = 30_000;

/** A tree, and the versions of its entries in a plain map. */
class Entries {
  readonly #numbers: number[] = [];
  readonly #versions = new Map<number, number>();
  readonly #refs: number[] = [];
  readonly #free: number[] = [];
  readonly #removed = new EntryArray(1);
  readonly tree = new OrderedTree({
    fullKey: (ref) => [this.#numbers[ref]!],
    encodePrefix: (ref, skip, into) => encodePrefix([this.#numbers[ref]!], false, 0, into, skip),
  });

  insert(number: number, added: number): void {
    const ref = this.#free.pop() ?? this.#numbers.length;
    this.#numbers[ref] = number;
    this.#versions.set(ref, added);
    this.#refs.push(ref);
    this.tree.insert(ref, added);
  }

  remove(at: number): void {
    const ref = this.#refs[at % this.#refs.length];
    if (ref === undefined) return;
    this.#refs[at % this.#refs.length] = this.#refs.at(-1)!;
    this.#refs.pop();
    this.tree.remove(ref, this.#removed);
    if (this.#removed.refs[0] !== ref || this.#removed.addedAt(0) !== this.#versions.get(ref))
      throw new Error(`another entry than ${ref} was removed`);
    this.#versions.delete(ref);
    this.#free.push(ref);
  }

  check(): void {
    const numbers = this.#numbers;
    const expected = [...this.#versions].sort(([a], [b]) => numbers[a]! - numbers[b]! || a - b);
    expect(this.tree.size).toBe(expected.length);
    expect(Array.from(treeEntries(this.tree), String)).toEqual(expected.map(String));
    checkTree(this.tree);
  }
}

describe('the index entries of large transactions', () => {
  it.each([1, 2, 3, 4])('are those that were inserted and not removed, seed %i', (seed) => {
    const random = new TestRandom(seed);
    const entries = new Entries();
    let version = 1;
    for (let i = 0; i < OPERATIONS; i++) {
      const isShrinking = i % 10_000 > 7000;
      // A removal that is undone inserts an entry of an earlier version.
      const added = random.bool(0.1) ? random.below(version) : version;
      if (random.bool(isShrinking ? 0.8 : 0.2)) entries.remove(random.below(2 ** 20));
      else entries.insert(random.below(5000), added);
      if (random.bool(0.0002)) version++;
      if (random.bool(0.0001)) entries.tree.catchUp();
      if (random.bool(0.0001)) entries.check();
    }
    entries.check();
  });
});

describe('a search for a part of the index entries of a large transaction', () => {
  /** Entries with keys `[n % 9, n]`, by ref. */
  class Parts {
    readonly #numbers: number[] = [];
    readonly #removed = new EntryArray(1);
    readonly #present = new Set<number>();
    searches = 0;
    readonly tree = new OrderedTree({
      fullKey: (ref) => this.#keyOf(ref),
      encodePrefix: (ref, skip, into) => encodePrefix(this.#keyOf(ref), false, 0, into, skip),
      beginsWith: (ref, [part]) => {
        this.searches++;
        return this.#keyOf(ref)[0] === part;
      },
    });

    #keyOf(ref: number): [number, number] {
      return [this.#numbers[ref]! % 9, this.#numbers[ref]!];
    }

    insert(number: number, added: number): void {
      const ref = this.#numbers.push(number) - 1;
      this.#present.add(ref);
      this.tree.insert(ref, added);
    }

    remove(at: number): void {
      const ref = at % this.#numbers.length;
      if (this.#present.delete(ref)) this.tree.remove(ref, this.#removed);
    }

    find(part: number): readonly number[] {
      const start = [part];
      const [from, to] = [
        { leaf: 0, at: 0 },
        { leaf: 0, at: 0 },
      ];
      this.tree.seek({ parts: start, side: -1, isPrefix: false }, from, start);
      this.tree.seek({ parts: start, side: 1, isPrefix: false }, to, start);
      const refs = new Int32Array(this.#numbers.length);
      return Array.from(refs.subarray(0, this.tree.leaves.take(from, to, refs, refs.length)));
    }

    expected(part: number): readonly number[] {
      const refs = [...this.#present].filter((ref) => this.#keyOf(ref)[0] === part);
      return refs.sort((a, b) => this.#numbers[a]! - this.#numbers[b]! || a - b);
    }
  }

  it.each([1, 2, 3, 4])('finds them in order, also after more were inserted or removed, seed %i', (seed) => {
    const random = new TestRandom(seed);
    const parts = new Parts();
    for (let version = 1; version < 12; version++) {
      const count = random.pick([10, 5000, 9000]);
      for (let i = 0; i < count; i++) parts.insert(random.below(50_000), version);
      for (let i = 0; i < 500; i++) parts.remove(random.below(2 ** 20));
      for (let i = random.below(3); i >= 0; i--) {
        const part = random.below(10);
        expect(parts.find(part)).toEqual(parts.expected(part));
      }
      if (random.bool(0.2)) checkTree(parts.tree);
    }
    checkTree(parts.tree);
  });

  it('scans the unsorted entries only a few times before it sorts them all', () => {
    const parts = new Parts();
    for (let i = 0; i < 9000; i++) parts.insert(i, 1);
    for (let i = 0; i < 30; i++) parts.find(i % 9);
    expect(parts.searches).toBeGreaterThan(9000);
    expect(parts.searches).toBeLessThan(2 * 9000);
  });
});
