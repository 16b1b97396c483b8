import { compareKeys, type Key } from '../../../../../../src/codecs/keys/key.js';
import { checkPartition } from '../../../../../../src/engine/consistency/check-history.js';
import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { VersionedTreeCursor } from '../../../../../../src/engine/indexes/cursors/versioned-tree-cursor.js';
import {
  seekTarget,
  HistoryPartition,
} from '../../../../../../src/engine/indexes/removed-entries/history-partition.js';
import { encodePrefix } from '../../../../../../src/engine/indexes/tree/key-prefix.js';
import { MergingCursor } from '../../../../../../src/engine/indexes/cursors/merging-cursor.js';
import { OrderedTree } from '../../../../../../src/engine/indexes/tree/ordered-tree.js';
import { PartitionBuffer } from '../../../../../../src/engine/indexes/removed-entries/partition-buffer.js';
import { HistoryCursor } from '../../../../../../src/engine/indexes/cursors/history-cursor.js';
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

const PARTITIONS = 4;
const VERSIONS = 1_000;
const SIZE_MAX = 6_000;

/** The source of an entry; its row contains the slot. */
interface Source {
  readonly key: Key;
  readonly slot: number;
}

interface Entry extends Source {
  readonly added: number;
  readonly removed: number;
  /** When the entry's row was written: older versions must fetch theirs. */
  readonly since: number;
}

const sources = { keyOf: ({ key }: Source) => key, rowOf: (source: Source) => ({ ...source }) };

/**
 * Compares merged cursors over an index tree and up to four history partitions with a list of all entries. Scans read
 * random ranges in both directions, at random versions and in blocks of random sizes.
 */
class MergingCursorTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #slotKeys: Key[] = [];
  readonly #tree = new OrderedTree({
    fullKey: (ref) => this.#slotKeys[ref]!,
    encodePrefix: (ref, skip, into) => encodePrefix(this.#slotKeys[ref]!, false, 0x00, into, skip),
  });
  #current: Entry[] = [];
  #historyCount = 0;
  #partitions: {
    readonly partition: HistoryPartition<Source>;
    readonly entries: Entry[];
    readonly sources: Source[];
  }[] = [];
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  readonly #numbers = new Float64Array(3);
  readonly #entry = new EntryArray(1);
  readonly #taken = new EntryArray(1);

  constructor(random: TestRandom) {
    this.#random = random;
    this.#reset();
  }

  operate(): void {
    const random = this.#random;
    const choice = random.next();
    if (choice < 0.001) this.#reset();
    else if (choice < 0.01) this.#addToPartition(random.bool(0.1) ? 1_000 : 20);
    else if (choice < 0.1) this.#addToPartition(1);
    else if (choice < 0.15) this.#undo();
    else if (choice < 0.2) this.#insert();
    else if (choice < 0.3) this.#scan();
  }

  check(): void {
    for (const { partition, entries } of this.#partitions) {
      checkPartition(partition);
      assertSame(partition.size, entries.length, 'size');
    }
  }

  #reset(): void {
    const random = this.#random;
    this.#keyGenerator = random.bool(0.1) ? mixedKeys : random.pick(KEY_GENERATORS);
    this.#partitions = Array.from({ length: random.below(PARTITIONS + 1) }, () => {
      return { partition: new HistoryPartition<Source>(0, sources, new PartitionBuffer()), entries: [], sources: [] };
    });
    for (const { slot } of this.#current) this.#tree.remove(slot, this.#taken);
    this.#current = [];
    for (let left = random.pick([0, 3, 300]); left > 0; left--) this.#insert();
  }

  #insert(): void {
    if (this.#current.length > SIZE_MAX) return;
    const random = this.#random;
    const slot = this.#current.length;
    const key = [...this.#keyGenerator(random, random.below(1_000)), slot];
    this.#slotKeys[slot] = key;
    const added = random.below(VERSIONS);
    this.#tree.insert(slot, added);
    this.#current.push({ key, slot, added, removed: Infinity, since: Infinity });
  }

  #addToPartition(countMax: number): void {
    const random = this.#random;
    if (this.#partitions.length === 0) return;
    const { partition, entries, sources: kept } = random.pick(this.#partitions);
    if (entries.length > SIZE_MAX) return;
    for (let left = 1 + random.below(countMax); left > 0; left--) {
      // All slots differ: otherwise a version could see two entries with the same key, whose order is undefined.
      const slot = SIZE_MAX * 2 + (Math.imul(this.#historyCount++, 0x9e3779b1) & (2 ** 20 - 1));
      const source = { key: [...this.#keyGenerator(random, random.below(1_000)), slot], slot };
      const added = random.below(VERSIONS);
      const removed = added + 1 + random.below(VERSIONS);
      const since = added + random.below(removed - added);
      encodePrefix(source.key, false, 0x00, this.#numbers);
      this.#entry.set(0, this.#numbers, slot, added);
      partition.add(source, this.#entry, 0, removed, since);
      entries.push({ ...source, added, removed, since });
      kept.push(source);
    }
    partition.flush();
  }

  #undo(): void {
    if (this.#partitions.length === 0) return;
    const { partition, entries, sources: kept } = this.#random.pick(this.#partitions);
    for (let left = this.#random.bool(0.02) ? Infinity : 1; left > 0 && entries.length > 0; left--) {
      partition.remove(kept.pop()!, entries.pop()!.added);
    }
  }

  #scan(): void {
    const random = this.#random;
    const all = [...this.#current, ...this.#partitions.flatMap(({ entries }) => entries)];
    // The bounds of an interval lie before or after a key, never on it.
    const near = () => {
      const bound = boundNear(all.length === 0 ? [0] : random.pick(all).key, random);
      return { ...bound, side: bound.side === 0 ? -1 : bound.side } as const;
    };
    const interval = { low: near(), high: near() };
    const version = random.below(VERSIONS * 2);
    const reverse = random.bool(0.5);
    const within = all.filter(
      ({ key }) => compareToBound(key, interval.low) > 0 && compareToBound(key, interval.high) < 0,
    );
    const seen = within.filter(({ added, removed }) => added <= version && removed > version);
    seen.sort((a, b) => compareKeys(a.key, b.key));
    if (reverse) seen.reverse();
    const merge = new MergingCursor(reverse);
    merge.add(new VersionedTreeCursor(this.#treeReader(), version, reverse, interval));
    const [low, high] = [seekTarget(interval.low), seekTarget(interval.high)];
    for (const { partition } of this.#partitions) merge.add(new HistoryCursor(partition, version, reverse, low, high));
    this.#compareScan(merge, seen, version);
    const old = within.filter(({ removed }) => removed < Infinity).length;
    const counted = this.#partitions.reduce(
      (sum, { partition }) => sum + partition.countBetween(interval.low, interval.high),
      0,
    );
    assertSame(counted, old, 'countBetween');
  }

  #treeReader() {
    return { tree: this.#tree, slotOf: (ref: number) => ref, fullKey: (ref: number) => this.#slotKeys[ref]! };
  }

  /** The merge must return the visible entries, and the row of each whose row the version sees. */
  #compareScan(merge: MergingCursor, seen: readonly Entry[], version: number): void {
    const random = this.#random;
    const [rows, keys, slots] = [[] as { readonly slot?: unknown }[], [] as Key[], new Int32Array(64)];
    let at = 0;
    for (let taken = -1; taken !== 0; at += taken) {
      const from = random.below(4);
      taken = merge.take({ rows, slots, keys }, from, from + 1 + random.below(60)) - from;
      const expected = seen.slice(at, at + taken);
      assertSameList(
        keys.slice(from, from + taken).map((key) => key.join()),
        expected.map(({ key }) => key.join()),
        'keys',
      );
      for (const [i, { slot, since }] of expected.entries()) {
        const hasRow = slots[from + i] === -1;
        assertSame(hasRow, since <= version, 'whether the row is returned');
        assertSame(hasRow ? rows[from + i]!.slot : slots[from + i], slot, 'the slot');
      }
    }
    assertSame(at, seen.length, 'the number of entries');
  }
}

testAgainstModel('MergingCursor', (random) => new MergingCursorTest(random));
