import type { Key } from '../../../../../../src/codecs/keys/key.js';
import { checkHistory, partitionEntries } from '../../../../../../src/engine/consistency/check-history.js';
import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { IndexHistory } from '../../../../../../src/engine/indexes/removed-entries/index-history.js';
import { encodePrefix } from '../../../../../../src/engine/indexes/tree/key-prefix.js';
import { KEY_GENERATORS, type KeyGenerator } from '../../../../../support/random/difficult-keys.js';
import {
  assertSame,
  assertSameList,
  testAgainstModel,
  type ModelTest,
} from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

const SLOTS = 600;
/** Partitions of a level that one version reads: each covers at least a quarter of the level's longest lifetime. */
const PARTITIONS_MAX = 5;

interface RemovedEntry {
  readonly key: Key;
  readonly slot: number;
  readonly added: number;
  readonly removed: number;
}

/** Compares an index history with a list of removed entries. Transactions undo some removals, and the floor rises. */
class IndexHistoryTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #history = new IndexHistory<Key>({ keyOf: (key) => key, rowOf: () => undefined });
  /** Entries that some version from the floor on sees, in the order of removal. */
  #model: RemovedEntry[] = [];
  /** Entries that the running transaction removed. */
  #running: RemovedEntry[] = [];
  readonly #prefix = new Float64Array(3);
  readonly #entry = new EntryArray(1);
  /** By slot: the version that added its entry. */
  readonly #added: number[] = Array.from({ length: SLOTS }, () => 0);
  #now = 1;
  #floor = 0;
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  #activeSlots = SLOTS;
  #versionStep = 1;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    const choice = random.next();
    if (choice < 0.55) this.#remove();
    else if (choice < 0.7) this.#undo();
    else if (choice < 0.93) this.#endTransaction();
    else if (choice < 0.95) this.#compare(this.#floor + random.below(this.#now - this.#floor + 1));
    else if (choice < 0.97 && this.#model.length > 0) this.#readNear();
    else if (random.bool(0.05)) this.#trim();
  }

  check(): void {
    this.#compare(this.#floor);
    this.#compare(this.#now - 1);
    checkHistory(this.#history);
    const { size } = this.#history;
    if (size < this.#model.length) throw new Error(`${size} entries are kept, but ${this.#model.length} are visible`);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 500 + random.below(3_000);
    this.#keyGenerator = random.pick(KEY_GENERATORS);
    // These slots change much more often than the others.
    this.#activeSlots = random.pick([3, 30, SLOTS]);
    this.#versionStep = random.pick([1, 1, 5, 40]);
  }

  #remove(): void {
    const random = this.#random;
    const slot = random.below(random.bool(0.9) ? this.#activeSlots : SLOTS);
    const entry = { key: this.#keyGenerator(random, slot), slot, added: this.#added[slot]!, removed: this.#now };
    this.#added[slot] = this.#now;
    this.#running.push(entry);
    const { size, revision } = this.#history;
    encodePrefix(entry.key, false, 0x00, this.#prefix);
    this.#entry.set(0, this.#prefix, random.below(SLOTS), entry.added);
    this.#history.add(entry.key, slot, this.#entry, entry.removed, entry.added);
    const kept = entry.added < entry.removed;
    if (kept) this.#model.push(entry);
    assertSame(this.#history.size, kept ? size + 1 : size, 'size');
    assertSame(this.#history.revision > revision, kept, 'the revision has changed');
  }

  #undo(): void {
    for (let left = this.#random.bool(0.2) ? Infinity : 1; left > 0; left--) {
      const entry = this.#running.pop();
      if (entry === undefined) return;
      assertSame(this.#history.undoAdd(), entry.added, 'undoAdd');
      this.#added[entry.slot] = entry.added;
      if (entry.added < entry.removed) this.#model.pop();
    }
  }

  #endTransaction(): void {
    this.#history.endTransaction();
    this.#running = [];
    this.#now += 1 + this.#random.below(this.#versionStep);
  }

  /** A floor above all removals leaves nothing; any other leaves at least the visible entries. */
  #trim(): void {
    this.#endTransaction();
    const far = this.#random.bool(0.3);
    this.#floor += this.#random.below(far ? this.#now - this.#floor + 1 : 1 + (this.#now - this.#floor) / 4);
    if (this.#random.bool(0.05)) this.#floor = this.#now;
    this.#history.trim(this.#floor);
    this.#model = this.#model.filter(({ removed }) => removed > this.#floor);
    if (this.#model.length === 0) assertSame(this.#history.size, 0, 'the size after all entries were dropped');
  }

  /** Reads at or just before a version at which an entry was added or removed. */
  #readNear(): void {
    const { added, removed } = this.#random.pick(this.#model);
    const version = this.#random.pick([added, added - 1, removed, removed - 1]);
    this.#compare(Math.max(version, this.#floor));
  }

  #compare(version: number): void {
    const read: number[] = [];
    const seen: string[] = [];
    for (const partition of this.#history.partitionsAt(version)) {
      let longest = 0;
      for (const { key, slot, added, removed } of partitionEntries(partition)) {
        longest = Math.max(longest, removed - added);
        if (added <= version && removed > version) seen.push(textOf(slot, added, removed, key));
      }
      const level = levelOf(longest);
      read[level] = (read[level] ?? 0) + 1;
    }
    if (read.some((count) => count > PARTITIONS_MAX))
      throw new Error(`version ${version} reads ${read.join()} partitions by level`);
    const model = this.#model.filter(({ added, removed }) => added <= version && removed > version);
    const expected = model.map(({ key, slot, added, removed }) => textOf(slot, added, removed, key));
    assertSameList(seen.sort(), expected.sort(), `what version ${version} sees`);
  }
}

/** Lifetimes are up to 255 versions in the first level, and 16 times longer in each further one. */
function levelOf(lifetime: number): number {
  return lifetime < 256 ? 0 : 1 + levelOf(lifetime / 16);
}

const textOf = (slot: number, added: number, removed: number, key: Key) => `${slot} ${added} ${removed} ${key.join()}`;

testAgainstModel('IndexHistory', (random) => new IndexHistoryTest(random));
