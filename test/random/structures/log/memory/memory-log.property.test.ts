import type { AnyBatch } from '../../../../../src/log/batch.js';
import { MemoryLog } from '../../../../../src/log/memory/memory-log.js';
import { assertSame, assertSameList, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

/**
 * Compares the log in memory with a list of batches: appends of up to several segments, invalid appends, reads within
 * and outside the range of offsets, and truncation.
 */
class MemoryLogTest implements ModelTest {
  readonly #random: TestRandom;
  #log = new MemoryLog('a');
  /** All appended batches, the first at offset 1. */
  #model: AnyBatch[] = [];
  #floor = 1;
  #remaining = 0;
  #appendRate = 0.5;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    if (random.bool(this.#appendRate)) this.#append(random.bool(0.002) ? 1_000 + random.below(1_500) : random.below(4));
    else if (random.bool(0.03)) this.#appendInvalid();
    else if (random.bool(0.01)) this.#truncate();
    else this.#read();
    assertSame(this.#log.head, this.#model.length, 'head');
    assertSame(this.#log.floor, this.#floor, 'floor');
    assertSame(this.#log.lastAt, this.#model.at(-1)?.at ?? -Infinity, 'lastAt');
  }

  check(): void {
    assertSameList([...this.#log.read(this.#floor)], this.#model.slice(this.#floor - 1), 'read');
  }

  #startPhase(): void {
    this.#remaining = 1_000 + this.#random.below(6_000);
    this.#appendRate = this.#random.pick([0.05, 0.3, 0.8]);
    if (!this.#random.bool(0.2)) return;
    this.#log.close();
    expectCode('StoreClosed', () => this.#log.append([], { expect: this.#model.length }));
    this.check();
    this.#log = new MemoryLog('a');
    this.#model = [];
    this.#floor = 1;
  }

  #batches(count: number): AnyBatch[] {
    let at = this.#model.at(-1)?.at ?? 10;
    return Array.from({ length: count }, (_, i) => {
      at += this.#random.below(3);
      return { offset: this.#model.length + 1 + i, at, id: undefined, meta: {}, changes: [], events: [] };
    });
  }

  #append(count: number): void {
    const batches = this.#batches(count);
    assertSame(this.#log.append(batches, { expect: this.#model.length }), this.#model.length + count, 'append');
    this.#model.push(...batches);
  }

  #appendInvalid(): void {
    const expect = this.#model.length;
    const batches = this.#batches(3);
    const wrong = this.#random.pick([expect - 1, expect + 1]);
    expectCode('Conflict', () => this.#log.append(batches, { expect: wrong }));
    const i = this.#random.below(3);
    const gap = batches.with(i, { ...batches[i]!, offset: expect + 5 });
    expectCode('Defect', () => this.#log.append(gap, { expect }));
    const earlier = batches.with(2, { ...batches[2]!, at: batches[1]!.at - 1 });
    expectCode('Defect', () => this.#log.append(earlier, { expect }));
  }

  /** Truncates to a near or distant offset, sometimes below the floor or after the head. */
  #truncate(): void {
    const offset = this.#random.pick([
      this.#floor - this.#random.below(5),
      this.#floor + this.#random.below(5),
      this.#floor + this.#random.below(this.#model.length - this.#floor + 2),
      this.#floor + this.#random.below((this.#model.length - this.#floor + 2) / 3),
      this.#random.bool(0.2) ? this.#model.length + this.#random.below(4) : 0,
    ]);
    this.#log.truncateBefore(offset);
    this.#floor = Math.max(this.#floor, Math.min(offset, this.#model.length + 1));
  }

  #read(): void {
    const offset = this.#floor - 2 + this.#random.below(this.#model.length - this.#floor + 5);
    if (offset < this.#floor) expectCode('OffsetCompacted', () => this.#log.at(offset));
    else if (offset > this.#model.length) expectCode('OffsetInFuture', () => this.#log.at(offset));
    else {
      assertSame(this.#log.at(offset), this.#model[offset - 1], `at(${offset})`);
      const to = Math.min(offset - 1 + this.#random.below(20), this.#model.length);
      assertSameList([...this.#log.read(offset, to)], this.#model.slice(offset - 1, to), `read(${offset}, ${to})`);
    }
    if (this.#random.bool(0.1)) this.#findByTime(offset);
  }

  #findByTime(near: number): void {
    const time = (this.#model[near - 1]?.at ?? this.#random.below(20)) + this.#random.below(3) - 1;
    const truncated = this.#model[this.#floor - 2];
    if (truncated !== undefined && truncated.at > time)
      return expectCode('OffsetCompacted', () => this.#log.offsetAt(time));
    let expected = this.#floor - 1;
    while (expected < this.#model.length && this.#model[expected]!.at <= time) expected++;
    return assertSame(this.#log.offsetAt(time), expected, `offsetAt(${time})`);
  }
}

/** Throws unless a call throws an error with this code. */
function expectCode(code: string, call: () => unknown): void {
  try {
    call();
  } catch (error) {
    assertSame((error as { readonly code?: string }).code, code, 'the code of the error');
    return;
  }
  throw new Error(`expected ${code}, but nothing was thrown`);
}

testAgainstModel('MemoryLog', (random) => new MemoryLogTest(random));
