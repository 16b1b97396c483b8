import { RowCountHistory } from '../../../../../src/engine/tables/row-count-history.js';
import { assertSame, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

/**
 * Compares the history with a list of counts by version. Some transactions change the count several times, or undo it.
 */
class RowCountHistoryTest implements ModelTest {
  readonly #random: TestRandom;
  #history = new RowCountHistory();
  /** The row count after each version. */
  #model: number[] = [0];
  #current = 0;
  #floor = 0;
  #endRate = 0.3;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    const choice = random.next();
    if (choice < 0.3) this.#compare(this.#floor + random.below(this.#model.length + 2 - this.#floor));
    else if (choice < 0.32) this.#trim();
    else if (random.bool(this.#endRate)) this.#endTransaction();
    else if (random.bool(0.1)) this.#change(this.#model.at(-1)!);
    else this.#change(Math.max(0, this.#current + random.below(7) - 3));
    assertSame(this.#history.at(Infinity), this.#current, 'at(Infinity)');
  }

  check(): void {
    for (let version = this.#floor; version <= this.#model.length; version++) this.#compare(version);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 20 + random.below(2_000);
    this.#endRate = random.pick([0.05, 0.3, 0.9]);
    if (!random.bool(0.1)) return;
    this.check();
    this.#history = new RowCountHistory();
    this.#model = [0];
    this.#current = this.#floor = 0;
  }

  #change(size: number): void {
    this.#history.current = this.#current = size;
  }

  /** Versions that change only other tables are not reported to the history. */
  #endTransaction(): void {
    for (let others = this.#random.below(3); others > 0; others--) this.#model.push(this.#model.at(-1)!);
    this.#history.endTransaction(this.#model.length);
    this.#model.push(this.#current);
  }

  #trim(): void {
    const far = this.#random.bool(0.1) ? this.#model.length - this.#floor : 20;
    this.#floor = Math.min(this.#floor + this.#random.below(far + 1), this.#model.length - 1);
    this.#history.trim(this.#floor);
    this.#compare(this.#floor);
  }

  #compare(version: number): void {
    assertSame(this.#history.at(version), this.#model[version] ?? this.#model.at(-1), `at(${version})`);
  }
}

testAgainstModel('RowCountHistory', (random) => new RowCountHistoryTest(random));
