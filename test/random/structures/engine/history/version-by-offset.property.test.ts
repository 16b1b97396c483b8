import { VersionByOffset } from '../../../../../src/engine/history/version-by-offset.js';
import { assertSame, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

/** Compares the index with lists of all versions and batch sizes, which are never trimmed. */
class VersionByOffsetTest implements ModelTest {
  readonly #random: TestRandom;
  #index = new VersionByOffset(3);
  /** By offset, from 0. */
  #versions = [3];
  #bytes = [0];
  #base = 0;
  #pushRate = 0.5;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    if (random.bool(this.#pushRate)) this.#push();
    else if (random.bool(0.02)) this.#trim();
    else this.#read();
    assertSame(this.#index.base, this.#base, 'base');
    assertSame(this.#index.head, this.#versions.length - 1, 'head');
  }

  check(): void {
    for (let offset = this.#base; offset < this.#versions.length; offset++) {
      assertSame(this.#index.at(offset), this.#versions[offset], `at(${offset})`);
      this.#compareBytes(this.#base, offset);
    }
  }

  #startPhase(): void {
    this.#remaining = 1_000 + this.#random.below(9_000);
    this.#pushRate = this.#random.pick([0.2, 0.7, 0.95]);
    if (!this.#random.bool(0.1)) return;
    this.check();
    const first = this.#random.below(9);
    this.#index = new VersionByOffset(first);
    this.#versions = [first];
    this.#bytes = [0];
    this.#base = 0;
  }

  #push(): void {
    const version = this.#versions.at(-1)! + 1 + this.#random.below(3);
    const bytes = this.#random.below(1_000);
    this.#versions.push(version);
    this.#bytes.push(bytes);
    this.#index.push(version, bytes);
  }

  /** Trims to a near or distant offset, or to one before the base, which has no effect. */
  #trim(): void {
    const span = this.#versions.length - this.#base;
    const step = this.#random.below(this.#random.bool(0.4) ? span : Math.min(span, 20));
    const base = this.#base + (this.#random.bool(0.1) ? -this.#random.below(this.#base + 1) : step);
    this.#base = Math.max(base, this.#base);
    this.#index.trim(base);
  }

  #read(): void {
    const after = this.#randomOffset(this.#base);
    assertSame(this.#index.at(after), this.#versions[after], `at(${after})`);
    const upTo = Math.min(this.#versions.length - 1, after + this.#random.below(50));
    this.#compareBytes(after, upTo);
    if (this.#random.bool(0.9)) return;
    const version = this.#versions[this.#randomOffset(this.#base)]! + this.#random.below(5) - 2;
    let expected = this.#base;
    while (expected < this.#versions.length && this.#versions[expected]! < version) expected++;
    assertSame(this.#index.offsetOf(version), expected, `offsetOf(${version})`);
  }

  #compareBytes(after: number, upTo: number): void {
    if (upTo - after > 50) return;
    const expected = this.#bytes.slice(after + 1, upTo + 1).reduce((sum, bytes) => sum + bytes, 0);
    assertSame(this.#index.bytesBetween(after, upTo), expected, `bytesBetween(${after}, ${upTo})`);
  }

  #randomOffset(from: number): number {
    return from + this.#random.below(this.#versions.length - from);
  }
}

testAgainstModel('VersionByOffset', (random) => new VersionByOffsetTest(random));
