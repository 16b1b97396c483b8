import { VersionChain } from '../../../../../src/engine/tables/version-chain.js';
import { assertSame, assertSameList, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

type Value = number | undefined;

/**
 * Compares a version chain with a list. The newest values are undone, and the oldest are dropped. Chains become long
 * enough for their arrays to be compacted.
 */
class VersionChainTest implements ModelTest {
  readonly #random: TestRandom;
  #version = 0;
  #model: [version: number, value: Value][] = [];
  #chain = new VersionChain<number>();
  #pushRate = 0.5;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    const choice = random.next();
    if (choice < 0.3) this.#read();
    else if (random.bool(this.#pushRate)) this.#push();
    else if (random.bool(0.1)) this.#trim();
    else this.#drop();
    assertSame(this.#chain.length, this.#model.length, 'length');
  }

  check(): void {
    const entries = [...this.#chain.entries()];
    assertSameList(entries.flat(), this.#model.flat(), 'entries');
    for (let version = this.#version + 1; version > this.#version - 200; version--) this.#compare(version);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 20 + random.below(1_000);
    this.#pushRate = random.pick([0.3, 0.5, 0.5, 0.7, 0.95]);
    if (!random.bool(0.2)) return;
    this.check();
    this.#model = [];
    this.#chain = new VersionChain<number>();
  }

  #push(): void {
    this.#version += 1 + (this.#random.bool(0.01) ? this.#random.below(10_000) : this.#random.below(3));
    const value = this.#random.bool(0.2) ? undefined : this.#version;
    this.#model.push([this.#version, value]);
    this.#chain.push(this.#version, value);
  }

  #drop(): void {
    if (this.#model.length === 0) return;
    if (this.#random.bool(0.4)) {
      this.#model.pop();
      this.#chain.pop();
    } else {
      this.#model.shift();
      this.#chain.shift();
    }
  }

  /** A value is dropped if the next one was written at or before the floor; the current value follows the newest. */
  #trim(): void {
    const since = this.#version + 1 + this.#random.below(3);
    const near = this.#model[this.#random.below(Math.min(8, this.#model.length))]?.[0] ?? since;
    const floor = this.#random.bool(0.1) ? since - this.#random.below(2) : near + this.#random.below(3) - 1;
    this.#model = this.#model.filter((_, i) => (this.#model[i + 1]?.[0] ?? since) > floor);
    this.#chain.trim(floor, since);
    this.#version = since;
  }

  #read(): void {
    const isNear = this.#model.length > 0 && this.#random.bool(0.8);
    const version = isNear ? this.#random.pick(this.#model)[0] : this.#random.below(this.#version + 2);
    this.#compare(version + this.#random.below(3) - 1);
  }

  #compare(version: number): void {
    assertSame(this.#chain.at(version), this.#model.findLast(([written]) => written <= version)?.[1], `at(${version})`);
  }
}

testAgainstModel('VersionChain', (random) => new VersionChainTest(random));
