import type { Row } from '../../../../../src/codecs/definitions/index-definition.js';
import { RowVersions } from '../../../../../src/engine/tables/row-versions.js';
import { assertSame, assertSameList, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

interface OldVersion {
  readonly slot: number;
  readonly row: Row | undefined;
  readonly written: number;
  readonly replaced: number;
  readonly id: number;
}

const SLOTS = 50;

/**
 * Compares old row versions with a list. The newest are undone, and the oldest are dropped. Three slots are written
 * more often than the others, so that they have long chains.
 */
class RowVersionsTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #versions = new RowVersions();
  readonly #model: OldVersion[] = [];
  /** The version that last wrote each slot. */
  readonly #written: number[] = Array.from({ length: SLOTS }, () => 0);
  #version = 0;
  #pushRate = 0.5;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    const random = this.#random;
    if (this.#remaining-- === 0) {
      this.#remaining = 20 + random.below(3_000);
      this.#pushRate = random.pick([0.3, 0.5, 0.6, 0.95]);
    }
    if (random.bool(0.3)) this.#read();
    else if (random.bool(this.#pushRate)) this.#push();
    else if (this.#model.length > 0) this.#drop();
    assertSame(this.#versions.length, this.#model.length, 'length');
    assertSame(this.#versions.firstReplaced, this.#model[0]?.replaced ?? Infinity, 'firstReplaced');
  }

  check(): void {
    for (let slot = 0; slot < SLOTS; slot++) {
      const own = this.#model.filter((old) => old.slot === slot);
      const versions = this.#versions.versionsOf(own.at(-1)?.id ?? 0);
      assertSameList(versions.flat(), own.map(({ written, row }) => [written, row]).flat(), `versions of ${slot}`);
      for (let i = 0; i < 20; i++) this.#compare(slot, this.#random.below(this.#version + 2));
    }
  }

  #newest(slot: number): number {
    return this.#model.findLast((old) => old.slot === slot)?.id ?? 0;
  }

  #push(): void {
    const random = this.#random;
    const slot = random.bool(0.7) ? random.below(3) : random.below(SLOTS);
    this.#version += 1 + random.below(3);
    const row = random.bool(0.1) ? undefined : { version: this.#version };
    const [written, replaced] = [this.#written[slot]!, this.#version];
    const id = this.#versions.push(slot, this.#newest(slot), row, written, replaced);
    this.#model.push({ slot, row, written, replaced, id });
    this.#written[slot] = replaced;
  }

  /** Undoes the newest write, or drops the oldest version. */
  #drop(): void {
    if (this.#random.bool(0.4)) {
      const { slot, written } = this.#model.pop()!;
      assertSame(this.#versions.pop(), this.#newest(slot), 'pop');
      this.#written[slot] = written;
      return;
    }
    const { slot, row, id } = this.#model.shift()!;
    assertSame(this.#versions.oldest, id, 'oldest');
    assertSame(this.#versions.slotAt(id), slot, 'slotAt');
    assertSame(this.#versions.rowAt(id), row, 'rowAt');
    this.#versions.shift(this.#newest(slot) || id);
  }

  #read(): void {
    if (this.#model.length === 0) return;
    const { slot, written, replaced } = this.#random.pick(this.#model);
    this.#compare(slot, this.#random.pick([written, replaced]) + this.#random.below(3) - 1);
  }

  #compare(slot: number, version: number): void {
    if (version >= this.#written[slot]!) return;
    const expected = this.#model.findLast((old) => old.slot === slot && old.written <= version)?.row;
    assertSame(this.#versions.visibleAt(this.#newest(slot), version), expected, `slot ${slot} at ${version}`);
  }
}

testAgainstModel('RowVersions', (random) => new RowVersionsTest(random));
