import { checkQueue, queueEntries } from '../../../../../../src/engine/consistency/check-history.js';
import { EntryArray } from '../../../../../../src/engine/indexes/tree/entry-array.js';
import { RemovalQueue } from '../../../../../../src/engine/indexes/removed-entries/removal-queue.js';
import {
  assertSame,
  assertSameList,
  testAgainstModel,
  type ModelTest,
} from '../../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../../support/random/test-random.js';

/** Enough entries for several chunks. */
const MANY = 2 ** 14;
/** Capacity that is kept: one chunk, and one for reuse. */
const CAPACITY_MAX = 2 ** 13;
/** Bytes per entry in the columns. */
const ENTRY_BYTES = 60;

interface RemovedEntry {
  readonly source: object;
  readonly slot: number;
  readonly prefix: readonly number[];
  readonly added: number;
  readonly removed: number;
  readonly since: number;
}

/**
 * Compares a removal queue with a list. Transactions undo some additions, the floor rises, and sometimes the queue is
 * drained. Some transactions are large enough for memory to be released afterwards.
 */
class RemovalQueueTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #queue = new RemovalQueue<object>();
  #model: RemovedEntry[] = [];
  /** The number of entries that the running transaction added. */
  #running = 0;
  readonly #prefix = new Float64Array(3);
  readonly #entry = new EntryArray(1);
  #now = 1;
  #floor = 0;
  #remaining = 0;
  #pushRate = 0.6;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    const choice = random.next();
    if (choice < this.#pushRate) this.#push();
    else if (choice < 0.75) this.#pop();
    else if (choice < 0.95) this.#endTransaction();
    else if (choice < 0.99) this.#drop();
    else if (random.bool(0.1)) this.#drain();
    assertSame(this.#queue.length, this.#model.length, 'length');
    assertSame(this.#queue.firstRemoved, this.#model[0]?.removed ?? Infinity, 'firstRemoved');
  }

  check(): void {
    checkQueue(this.#queue);
    const visible = this.#model.filter(({ added, removed }) => added < removed);
    assertSame(this.#queue.visible, visible.length, 'visible');
    const entries = [...queueEntries(this.#queue)];
    assertSameList(entries.map(textOf), visible.map(textOf), 'entries');
    assertSameList(
      entries.map(({ source }) => source),
      visible.map(({ source }) => source),
      'sources',
    );
    const { bytes, length } = this.#queue;
    const bytesMax = (2 * CAPACITY_MAX + 2 * length) * ENTRY_BYTES;
    if (bytes > bytesMax) throw new Error(`${bytes} bytes are allocated for ${length} entries`);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 500 + random.below(5_000);
    this.#pushRate = random.pick([0.1, 0.6, 0.7]);
    if (!random.bool(0.1)) return;
    for (let i = 0; i <= MANY; i++) this.#push();
    this.check();
    if (random.bool(0.5)) this.#drain();
  }

  /** Some entries were added in the running transaction, and are visible to no version. */
  #push(): void {
    const random = this.#random;
    const removed = this.#now;
    const added = random.bool(0.2) ? removed : random.below(removed + 1);
    const prefix = [random.next(), random.next(), random.next()];
    const entry = { source: {}, slot: random.below(2 ** 31), prefix, added, removed, since: random.below(removed + 1) };
    this.#prefix.set(prefix);
    this.#entry.set(0, this.#prefix, random.below(2 ** 31), added);
    const { visible } = this.#queue;
    this.#queue.push(entry.source, entry.slot, this.#entry, removed, entry.since);
    this.#model.push(entry);
    this.#running++;
    assertSame(this.#queue.visible, added < removed ? visible + 1 : visible, 'visible');
  }

  #pop(): void {
    for (let left = this.#random.bool(0.1) ? Infinity : 1; left > 0 && this.#running > 0; left--) {
      this.#running--;
      assertSame(this.#queue.pop(), this.#model.pop()!.added, 'pop');
    }
  }

  #endTransaction(): void {
    this.#running = 0;
    this.#now += 1 + this.#random.below(3);
  }

  /** The floor stays below the running transaction. */
  #drop(): void {
    const share = this.#random.bool(0.1) ? 1 : 0.1;
    this.#floor += Math.floor((this.#now - 1 - this.#floor) * this.#random.next() * share);
    if (this.#random.bool(0.05)) this.#floor = this.#now - 1;
    this.#queue.drop(this.#floor);
    this.#model = this.#model.filter(({ removed }) => removed > this.#floor);
    assertSame(this.#queue.visible, this.#model.filter(({ added, removed }) => added < removed).length, 'visible');
  }

  /** Drains some entries, or all. */
  #drain(): void {
    let times = this.#random.bool(0.5) ? Infinity : 1;
    for (; times > 0 && this.#model.length > 0; times--) {
      let drained = 0;
      this.#queue.drain((source, entries, at, removed, since) => {
        const entry = this.#model[drained++]!;
        assertSame(source, entry.source, 'source');
        const added = entries.addedAt(at);
        assertSame(textOf({ slot: entries.refs[at]!, added, removed }), textOf(entry), `drained[${drained}]`);
        assertSame(since, entry.since, 'since');
        assertSameList(entries.numbers.subarray(at * 4, at * 4 + 3), entry.prefix, 'prefix');
      });
      if (drained === 0) throw new Error('nothing was drained');
      this.#model.splice(0, drained);
    }
    this.#running = Math.min(this.#running, this.#model.length);
    assertSame(this.#queue.visible, this.#model.filter(({ added, removed }) => added < removed).length, 'visible');
  }
}

const textOf = ({ slot, added, removed }: Pick<RemovedEntry, 'slot' | 'added' | 'removed'>) =>
  `${slot} ${added} ${removed}`;

testAgainstModel('RemovalQueue', (random) => new RemovalQueueTest(random));
