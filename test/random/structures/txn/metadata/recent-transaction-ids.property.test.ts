import { RecentTransactionIds } from '../../../../../src/txn/metadata/recent-transaction-ids.js';
import { assertSame, assertSameList, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

interface Batch {
  readonly id: string | undefined;
  readonly offset: number;
}

/** Compares the ids with a list of batches, of which only the newest are searched. Captured ids must not change. */
class RecentTransactionIdsTest implements ModelTest {
  readonly #random: TestRandom;
  #windowSize = 5;
  #recent = new RecentTransactionIds();
  #captured: { readonly ids: Iterable<{ readonly offset: number }>; readonly offsets: readonly number[] } | undefined;
  /** All batches, the first at offset 1. */
  #batches: Batch[] = [];
  #idRate = 0.7;
  #idCount = 100;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const id = `id ${this.#random.below(this.#idCount)}`;
    if (this.#random.bool(0.001)) this.#capture();
    if (this.#random.bool(0.5)) this.#compare(id);
    else this.#append(this.#random.bool(this.#idRate) ? id : undefined);
  }

  check(): void {
    if (this.#captured !== undefined) {
      assertSameList(
        [...this.#captured.ids].map(({ offset }) => offset),
        this.#captured.offsets,
        'captured',
      );
    }
    for (let i = 0; i < this.#idCount; i++) this.#compare(`id ${i}`);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 500 + random.below(2_000);
    this.#idRate = random.pick([0.02, 0.5, 1]);
    this.#idCount = random.pick([3, 100, 1_000]);
    if (!random.bool(0.1)) return;
    this.#windowSize = random.pick([0, 1, 2, 50, 400, 20_000]);
    this.#recent = new RecentTransactionIds();
    this.#batches = [];
    this.#captured = undefined;
  }

  #capture(): void {
    this.check();
    const offsets = this.#inWindow().flatMap(({ id, offset }) => (id === undefined ? [] : [offset]));
    this.#captured = { ids: this.#recent.capture(), offsets };
  }

  #inWindow(): readonly Batch[] {
    return this.#windowSize === 0 ? [] : this.#batches.slice(-this.#windowSize);
  }

  /** As in a store, an id that is still known is not added again. */
  #append(id: string | undefined): void {
    if (id !== undefined && this.#compare(id) !== undefined) return;
    const offset = this.#batches.length + 1;
    this.#batches.push({ id, offset });
    if (id !== undefined && this.#windowSize > 0) this.#recent.add({ id, offset, at: offset });
    this.#recent.forgetUpTo(offset - this.#windowSize);
    if (id !== undefined) this.#compare(id);
  }

  #compare(id: string): Batch | undefined {
    const batch = this.#inWindow().find((recent) => recent.id === id);
    assertSame(this.#recent.get(id)?.offset, batch?.offset, `get(${id})`);
    return batch;
  }
}

testAgainstModel('RecentTransactionIds', (random) => new RecentTransactionIdsTest(random));
