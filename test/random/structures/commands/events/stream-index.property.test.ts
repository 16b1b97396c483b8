import type { EventLocation } from '../../../../../src/log/history/archive.js';
import type { AnyBatch, AnyEvent } from '../../../../../src/log/batch.js';
import { StreamIndex } from '../../../../../src/commands/events/stream-index.js';
import { assertSame, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

/** With more events, the floor rises faster. */
const EVENTS_MAX = 8_000;
const STREAMS = ['', '__proto__', 'constructor', ...Array.from({ length: 37 }, (_, i) => `stream ${i}`)];

/**
 * Compares the index with a list of event locations for each stream. Positions may have gaps, and some events have no
 * stream. The floor rises far enough for memory to be released, and sometimes the index is cleared.
 */
class StreamIndexTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #index = new StreamIndex();
  /** Event locations by stream, in the order of the log. */
  readonly #model = new Map<string, EventLocation[]>();
  /** The last position of each stream. */
  readonly #last = new Map<string, number>();
  #head = 0;
  #floor = 1;
  #streams = STREAMS;
  #gapRate = 0;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const random = this.#random;
    const choice = random.next();
    if (choice < 0.5) this.#compare(random.pick(STREAMS));
    else if (choice < 0.98) this.#append();
    else this.#trim();
  }

  check(): void {
    for (const stream of [...STREAMS, 'no stream']) {
      for (let i = 0; i < 20; i++) this.#compare(stream);
    }
    assertSame(this.#index.size, this.#size(), 'size');
  }

  /** With few streams, they become long. */
  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 500 + random.below(5_000);
    this.#streams = STREAMS.slice(0, random.pick([1, 3, STREAMS.length]));
    this.#gapRate = random.pick([0, 0, 0.01, 0.5]);
    if (!random.bool(0.1)) return;
    this.#index.clear();
    this.#model.clear();
    this.#last.clear();
    assertSame(this.#index.size, 0, 'the size after clear');
  }

  #append(): void {
    const offset = ++this.#head;
    const events = Array.from({ length: this.#random.below(4) }, (_, at) => this.#event(offset, at));
    const batch: AnyBatch = { offset, at: offset, id: undefined, meta: {}, changes: [], events };
    this.#index.add(batch);
  }

  #event(offset: number, indexInBatch: number): AnyEvent {
    const random = this.#random;
    const plain = { type: 'Happened', data: {} };
    if (random.bool(0.1)) return { ...plain, stream: undefined, position: undefined };
    const stream = random.pick(this.#streams);
    const position = (this.#last.get(stream) ?? 0) + 1 + (random.bool(this.#gapRate) ? random.below(5) : 0);
    this.#last.set(stream, position);
    const locations = this.#model.get(stream) ?? [];
    this.#model.set(stream, locations);
    locations.push({ position, offset, indexInBatch });
    return { ...plain, stream, position };
  }

  #trim(): void {
    const random = this.#random;
    const far = this.#size() > EVENTS_MAX || random.bool(0.02);
    this.#floor = Math.min(this.#floor + random.below(far ? 5_000 : 50), this.#head + 1);
    this.#index.trim(this.#floor);
    for (const [stream, locations] of this.#model) {
      const kept = locations.filter(({ offset }) => offset >= this.#floor);
      this.#model.set(stream, kept);
    }
    assertSame(this.#index.size, this.#size(), 'size');
  }

  #size(): number {
    return [...this.#model.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Looks up a position, mostly near an event. */
  #compare(stream: string): void {
    const random = this.#random;
    const locations = this.#model.get(stream) ?? [];
    const near = locations.length > 0 && random.bool(0.8) ? random.pick(locations).position : this.#last.get(stream);
    const position = random.bool(0.05) ? random.pick([0, 1, Infinity]) : (near ?? 0) + random.below(5) - 2;
    const after = locations.find((location) => location.position >= position);
    const before = locations.findLast((location) => location.position <= position);
    const args = `(${stream}, ${position})`;
    assertSame(textOf(this.#index.atOrAfter(stream, position)), textOf(after), `atOrAfter${args}`);
    assertSame(textOf(this.#index.atOrBefore(stream, position)), textOf(before), `atOrBefore${args}`);
  }
}

const textOf = (location: EventLocation | undefined) =>
  location && `${location.position} ${location.offset} ${location.indexInBatch}`;

testAgainstModel('StreamIndex', (random) => new StreamIndexTest(random));
