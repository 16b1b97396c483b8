import type { EventLocation } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { EventIndex, MemoryLog } from '../../log/memory/memory-log.js';
import { assert } from '../../platform/assert.js';
import { binarySearch } from '../../platform/collections/binary-search.js';

/** The event stream index of a log, which must have one. */
export function streamIndexOf({ eventIndex }: MemoryLog): StreamIndex {
  assert(eventIndex instanceof StreamIndex, 'a log with events has an index of their streams');
  return eventIndex;
}

/** The minimum number of removed entries before the list of all events is compacted. */
const REMOVED_MIN = 1024;

/**
 * Finds the events of each stream in the log. Stores three numbers per event, as long as its batch is kept. A lookup
 * takes logarithmic time.
 */
export class StreamIndex implements EventIndex {
  readonly #byName = new Map<string, StreamEntries>();
  /** The streams and offsets of all events, in the order of the log, to find the events that truncation removes. */
  #order: string[] = [];
  #offsets: number[] = [];
  #start = 0;

  get size(): number {
    return this.#offsets.length - this.#start;
  }

  add({ offset, events }: AnyBatch): void {
    for (let at = 0; at < events.length; at++) {
      const { stream, position } = events[at]!;
      if (stream === undefined) continue;
      const entries = this.#byName.get(stream);
      // Position 1 starts a new stream, which may reuse the name of a forgotten one.
      if (entries === undefined || position === 1) this.#byName.set(stream, new StreamEntries(position!, offset, at));
      else entries.push(position!, offset, at);
      this.#order.push(stream);
      this.#offsets.push(offset);
    }
  }

  /** Removes the events of batches before an offset. */
  trim(floor: number): void {
    while (this.#start < this.#offsets.length && this.#offsets[this.#start]! < floor) {
      const offset = this.#offsets[this.#start]!;
      const name = this.#order[this.#start++]!;
      const entries = this.#byName.get(name)!;
      if (entries.firstOffset === offset) entries.shift();
      if (entries.size === 0) this.#byName.delete(name);
    }
    if (this.#start < REMOVED_MIN || this.#start * 2 < this.#offsets.length) return;
    this.#order = this.#order.slice(this.#start);
    this.#offsets = this.#offsets.slice(this.#start);
    this.#start = 0;
  }

  /** Removes whole streams. */
  remove(isGone: (stream: string) => boolean): void {
    const gone = new Set([...this.#byName.keys()].filter(isGone));
    if (gone.size === 0) return;
    const kept = [...this.#order.keys()].filter((i) => i >= this.#start && !gone.has(this.#order[i]!));
    this.#order = kept.map((i) => this.#order[i]!);
    this.#offsets = kept.map((i) => this.#offsets[i]!);
    this.#start = 0;
    for (const stream of gone) this.#byName.delete(stream);
  }

  clear(): void {
    this.#byName.clear();
    this.#order = [];
    this.#offsets = [];
    this.#start = 0;
  }

  /** The first event of a stream at or after a position. */
  atOrAfter(stream: string, position: number): EventLocation | undefined {
    const entries = this.#byName.get(stream);
    return entries?.at(entries.rank(position));
  }

  /** The last event of a stream at or before a position. */
  atOrBefore(stream: string, position: number): EventLocation | undefined {
    const entries = this.#byName.get(stream);
    return entries?.at(entries.rank(position + 1) - 1);
  }
}

/** The numbers of an event: its position, its offset, and its index in the batch. */
const FIELDS = 3;

/** The events of one stream, by position. */
class StreamEntries {
  #numbers: number[];
  /** The rank of the first event that is not removed. */
  #start = 0;

  constructor(position: number, offset: number, at: number) {
    // Many streams have one event. A literal has no spare capacity, which `push` would add.
    this.#numbers = [position, offset, at];
  }

  get #end(): number {
    return this.#numbers.length / FIELDS;
  }

  get size(): number {
    return this.#end - this.#start;
  }

  get firstOffset(): number {
    return this.#numbers[FIELDS * this.#start + 1]!;
  }

  push(position: number, offset: number, at: number): void {
    this.#numbers.push(position, offset, at);
  }

  shift(): void {
    this.#start++;
    if (this.#start * 2 < this.#end) return;
    this.#numbers = this.#numbers.slice(FIELDS * this.#start);
    this.#start = 0;
  }

  /** The rank of the first event at or after a position. Positions have gaps if an event type was removed. */
  rank(position: number): number {
    const numbers = this.#numbers;
    const start = this.#start;
    // Without gaps, the rank follows from the position.
    const guess = start + position - numbers[FIELDS * start]!;
    if (guess >= start && numbers[FIELDS * guess] === position) return guess;
    return binarySearch(start, this.#end, (rank) => numbers[FIELDS * rank]! >= position);
  }

  at(rank: number): EventLocation | undefined {
    if (rank < this.#start || rank >= this.#end) return undefined;
    const numbers = this.#numbers;
    const first = FIELDS * rank;
    return { position: numbers[first]!, offset: numbers[first + 1]!, indexInBatch: numbers[first + 2]! };
  }
}
