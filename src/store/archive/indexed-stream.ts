import { eventsIn, type ArchivedStream, type FoundEvent } from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import { EVENTS_PER_KEY, groupOf } from './index-keys.js';

export interface IndexedStreamParts {
  readonly name: string;
  /** The batches that may have events of a group, ascending. */
  readonly offsetsOf: (group: number) => number[];
  readonly batch: (offset: number) => AnyBatch;
  /** Changes whenever `offsetsOf` can return something else. */
  readonly state: () => string;
}

/** The events of a group in one batch. */
interface Found {
  /** The batch's index among the offsets. */
  readonly index: number;
  readonly events: readonly FoundEvent[];
}

/**
 * Finds the old events of a stream by the index of the log. The index gives the batches of a group of positions; among
 * these, an event is found by bisection, or at once if it is next to the one before.
 */
export class IndexedStream implements ArchivedStream {
  readonly #parts: IndexedStreamParts;
  #group = -1;
  #state = '';
  #offsets: number[] = [];
  #last: Found | undefined;

  constructor(parts: IndexedStreamParts) {
    this.#parts = parts;
  }

  atOrAfter(position: number, last: number): FoundEvent | undefined {
    for (let group = groupOf(position); group <= groupOf(last); group++) {
      const found = this.#search(group, position, 1);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  atOrBefore(position: number): FoundEvent | undefined {
    for (let group = groupOf(position); group >= 0; group--) {
      const found = this.#search(group, position, -1);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  firstPosition(last: number): number | undefined {
    const first = binarySearch(0, groupOf(last), (group) => this.#parts.offsetsOf(group).length > 0);
    return this.atOrAfter(first * EVENTS_PER_KEY + 1, last)?.position;
  }

  /** The event of a group that is nearest to a position in one direction. */
  #search(group: number, position: number, direction: 1 | -1): FoundEvent | undefined {
    this.#select(group);
    const isReached = (event: FoundEvent): boolean => direction * (event.position - position) >= 0;
    let low = 0;
    let high = this.#offsets.length;
    let nearest: FoundEvent | undefined;
    // If each batch has one event, the first guess is right.
    let guess = this.#last?.index ?? Math.min(high - 1, position - 1 - group * EVENTS_PER_KEY);
    for (let tries = 0; low < high; tries++) {
      const index = tries < 2 && guess >= low && guess < high ? guess : Math.floor((low + high) / 2);
      const found = this.#load(index);
      if (found === undefined) {
        high--;
        continue;
      }
      const event = direction > 0 ? found.events.find(isReached) : found.events.findLast(isReached);
      nearest = event ?? nearest;
      if (event?.position === position) break;
      const isBefore = direction > 0 ? event !== undefined : event === undefined;
      if (isBefore) high = index;
      else low = index + 1;
      guess = isBefore ? index - 1 : index + 1;
    }
    return nearest;
  }

  #select(group: number): void {
    const state = this.#parts.state();
    if (group === this.#group && state === this.#state) return;
    this.#offsets = this.#parts.offsetsOf(group);
    this.#group = group;
    this.#state = state;
    this.#last = undefined;
  }

  /** Loads the group's events from a batch. Drops its offset if it has none (a hash collision or a dropped type). */
  #load(index: number): Found | undefined {
    if (this.#last?.index === index) return this.#last;
    const batch = this.#parts.batch(this.#offsets[index]!);
    const events = eventsIn(batch, this.#parts.name).filter(({ position }) => groupOf(position) === this.#group);
    if (events.length === 0) this.#offsets.splice(index, 1);
    this.#last = events.length === 0 ? undefined : { index, events };
    return this.#last;
  }
}
