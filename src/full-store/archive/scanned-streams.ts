import { streamIndexOf } from '../../features/events/stream-index.js';
import { eventsIn, offsetsIn, type FoundBatches, type FoundEvent, type ScannedStream } from '../../log/archive.js';
import type { KeySearch } from '../../log/indexed-log.js';
import type { MemoryLog } from '../../log/memory/memory-log.js';
import { binarySearch } from '../../platform/binary-search.js';
import type { Pacer } from '../../platform/pacer.js';
import type { Steps } from '../../platform/steps.js';
import type { FullParts } from '../full-parts.js';
import { groupOf, streamKey } from './index-keys.js';

/**
 * The batches that were found stay in memory, so that the next search for their stream reads only newer ones. They have
 * at most this many events and changes.
 */
const CACHED_ITEMS_MAX = 100_000;

/** Returns undefined if the log has no index. */
type Find = (search: KeySearch, pacer: Pacer) => Steps<FoundBatches | undefined>;

/** Loads the events of streams from a log that cannot be read synchronously. */
export class ScannedStreams {
  readonly #parts: FullParts;
  readonly #find: Find;
  /** The one that was used last comes last. */
  readonly #cached = new Map<string, EventList>();
  #items = 0;

  constructor(parts: FullParts, find: Find) {
    this.#parts = parts;
    this.#find = find;
  }

  /** Includes the events in memory, so that the result stays complete when they leave it. */
  *scan(name: string, version: number, pacer: Pacer): Steps<ScannedStream> {
    const { retained, metadata } = this.#parts;
    const { retainedFrom, head, memory } = retained;
    const cached = this.#cached.get(name);
    const known = cached?.version === version ? cached : undefined;
    const found = known?.found.filter(({ offset }) => offset >= retainedFrom) ?? [];
    const next = (known?.found.at(-1)?.position ?? 0) + 1;
    const newer = offsetsInMemory(memory, name, next);
    const range = { from: Math.max(retainedFrom, (known?.to ?? 0) + 1), to: memory.floor - 1 };
    const wanted = { keys: keysOf(name, next, metadata.streams.get(name) ?? 0), isMigrated: false };
    const hasOlder = wanted.keys.length > 0 && range.from <= range.to;
    const older = hasOlder ? yield* this.#find({ ...range, keysIn: () => wanted }, pacer) : { offsets: [] };
    const batches = retained.reader(pacer, older?.reader);
    for (const offsets of [older?.offsets ?? offsetsIn(range), newer]) {
      for (const offset of offsets) for (const event of eventsIn(yield* batches.at(offset), name)) found.push(event);
    }
    return this.#remember(name, new EventList(found, head, version));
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

/** The keys of the events between two positions. */
function keysOf(stream: string, first: number, last: number): readonly number[] {
  const length = first > last ? 0 : groupOf(last) - groupOf(first) + 1;
  return Array.from({ length }, (_, i) => streamKey(stream, groupOf(first) + i));
}

/** The batches in memory that have events of a stream from a position on. */
function offsetsInMemory(memory: MemoryLog, stream: string, first: number): ReadonlySet<number> {
  const index = streamIndexOf(memory);
  const offsets = new Set<number>();
  for (let event = index.atOrAfter(stream, first); event; event = index.atOrAfter(stream, event.position + 1))
    offsets.add(event.offset);
  return offsets;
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
