import {
  eventsIn,
  type BatchReader,
  type FoundEvent,
  type OffsetRange,
  type ScannedStream,
} from '../../log/archive.js';
import { binarySearch } from '../../platform/binary-search.js';
import type { Steps } from '../../platform/steps.js';

/**
 * The batches that were found stay in memory, so that the next search for their stream reads only newer ones. They have
 * at most this many events and changes.
 */
const CACHED_ITEMS_MAX = 100_000;

/** Finds the events of streams in a log without an index, by reading all its batches. */
export class ScannedStreams {
  /** The one that was used last comes last. */
  readonly #cached = new Map<string, EventList>();
  #items = 0;

  *scan(name: string, reader: BatchReader, { from, to }: OffsetRange, version: number): Steps<ScannedStream> {
    const cached = this.#cached.get(name);
    const known = cached?.version === version ? cached : undefined;
    const found = known?.found.filter(({ offset }) => offset >= from) ?? [];
    for (let offset = Math.max(from, (known?.to ?? 0) + 1); offset <= to; offset++) {
      for (const event of eventsIn(yield* reader.at(offset), name)) found.push(event);
    }
    return this.#remember(name, new EventList(found, Math.max(to, known?.to ?? 0), version));
  }

  clear(): void {
    this.#cached.clear();
    this.#items = 0;
  }

  #remember(name: string, list: EventList): EventList {
    this.#drop(name);
    this.#cached.set(name, list);
    this.#items += list.items;
    for (const oldest of this.#cached.keys()) {
      if (this.#items <= CACHED_ITEMS_MAX) break;
      this.#drop(oldest);
    }
    return list;
  }

  #drop(name: string): void {
    this.#items -= this.#cached.get(name)?.items ?? 0;
    this.#cached.delete(name);
  }
}

class EventList implements ScannedStream {
  /** The events and changes of its batches, and one for itself. */
  readonly items: number;

  constructor(
    readonly found: readonly FoundEvent[],
    readonly to: number,
    readonly version: number,
  ) {
    const batches = [...new Set(found.map(({ batch }) => batch))];
    this.items = batches.reduce((sum, { events, changes }) => sum + events.length + changes.length, 1);
  }

  atOrAfter(position: number, last: number): FoundEvent | undefined {
    const found = this.found[this.#countBefore(position)];
    return found !== undefined && found.position <= last ? found : undefined;
  }

  atOrBefore(position: number): FoundEvent | undefined {
    return this.found[this.#countBefore(position + 1) - 1];
  }

  firstPosition(last: number): number | undefined {
    return this.atOrAfter(1, last)?.position;
  }

  #countBefore(position: number): number {
    return binarySearch(0, this.found.length, (i) => this.found[i]!.position >= position);
  }
}
