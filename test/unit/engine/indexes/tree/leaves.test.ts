import { describe, expect, it } from 'vitest';

import { checkTree, treeEntries } from '../../../../../src/engine/consistency/check-tree.js';
import { EntryArray } from '../../../../../src/engine/indexes/tree/entry-array.js';
import { encodePrefix } from '../../../../../src/engine/indexes/tree/key-prefix.js';
import { OrderedTree } from '../../../../../src/engine/indexes/tree/ordered-tree.js';

const ENTRIES = 1000;

/** A tree whose keys end in numbers; half of them begin in the same way. */
class Entries {
  readonly #numbers = Array.from({ length: ENTRIES }, (_, ref) => (ref * 31) % 1000);
  readonly tree = new OrderedTree({
    fullKey: (ref) => this.#keyOf(ref),
    encodePrefix: (ref, skip, into) => encodePrefix(this.#keyOf(ref), false, 0, into, skip),
  });

  constructor() {
    for (let ref = 0; ref < ENTRIES; ref++) this.tree.insert(ref, 1);
    this.tree.flush(1);
  }

  /** Replaces an entry without reading the tree. */
  replace(i: number): void {
    const ref = (i * 7919) % ENTRIES;
    this.tree.remove(ref, new EntryArray(1));
    this.#numbers[ref] = (i * 104_729) % 1000;
    this.tree.insert(ref, 2 + i);
    this.tree.flush(1);
  }

  check(): void {
    const numbers = this.#numbers;
    const expected = Array.from(numbers.keys()).sort((a, b) => numbers[a]! - numbers[b]! || a - b);
    expect(Array.from(treeEntries(this.tree), ([ref]) => ref)).toEqual(expected);
    checkTree(this.tree);
  }

  #keyOf(ref: number): readonly [string, number] {
    const number = this.#numbers[ref]!;
    return [number < 500 ? 'x'.repeat(30) : 'y', number];
  }
}

describe('the leaves of an index tree', () => {
  it('have the right entries after many were replaced and none was read', () => {
    const entries = new Entries();
    for (let i = 0; i < 6000; i++) entries.replace(i);
    entries.check();
  });

  it('have the right entries whenever they are read', () => {
    const entries = new Entries();
    for (let i = 0; i < 2000; i++) {
      entries.replace(i);
      if (i % 97 === 0) entries.check();
    }
  });
});
