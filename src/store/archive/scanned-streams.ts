import { sizeOf } from '../../codecs/values/plain-data.js';
import { streamIndexOf } from '../../commands/events/stream-index.js';
import {
  offsetsIn,
  type BatchReader,
  type FoundBatches,
  type FoundEvent,
  type ScannedStream,
} from '../../log/history/archive.js';
import type { AnyBatch } from '../../log/batch.js';
import type { KeySearch } from '../../log/stored/indexed-log.js';
import type { MemoryLog } from '../../log/memory/memory-log.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import type { FullParts } from '../full-parts.js';
import { groupOf, streamKey } from './index-keys.js';
import { withoutRecording } from '../../log/batches/command-record.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { heap, HEAP_SHARE } from '../../platform/runtime/heap.js';
import { ResultLimit } from '../../log/history/result-limit.js';

/** Streams stay in memory up to this size, so that the next load of one reads only its newer events. */
const cachedBytesMax = (): number => Math.min(2 ** 25, HEAP_SHARE * heap.limit);

/** The estimated memory overhead of each cached event, and of each cached stream. */
const OVERHEAD_BYTES = 300;

/** Returns undefined if the log has no index. */
type Find = (search: KeySearch, pacer: Pacer) => Steps<FoundBatches | undefined>;

type OnGrowth = (bytes: number) => void;

/** Loads the events of streams from a log that cannot be read synchronously. */
export class ScannedStreams {
  readonly #parts: FullParts;
  readonly #find: Find;
  /** The cached streams, least recently used first. */
  readonly #cached = new Map<string, EventList>();
  /** Each resolves when its scan ends, to undefined if that has failed. */
  readonly #running = new Map<string, Promise<EventList | undefined>>();
  #bytes = 0;
  /** Caches the last decoded batch: an import puts many streams in one batch, and each of their scans reads it. */
  #lastRead: { readonly stamp: HistoryStamp; readonly batch: AnyBatch } | undefined;

  constructor(parts: FullParts, find: Find) {
    this.#parts = parts;
    this.#find = find;
    parts.retained.usage.register('loadedStreams', { bytes: () => this.#bytes, release: () => this.clear() });
  }

  /** Loads a stream. Scans of the same stream run one at a time, each continuing from the previous result. */
  *scan(name: string, pacer: Pacer, onGrowth?: OnGrowth): Steps<ScannedStream> {
    let earlier: EventList | undefined;
    while (this.#running.has(name)) earlier = (yield* settled(this.#running.get(name))) ?? earlier;
    let end!: (result: EventList | undefined) => void;
    this.#running.set(name, new Promise((resolve) => (end = resolve)));
    let result: EventList | undefined;
    try {
      result = yield* this.#extend(earlier ?? this.#cached.get(name), name, pacer, onGrowth);
      return this.#remember(name, result);
    } finally {
      this.#running.delete(name);
      end(result);
    }
  }

  /** Extends an earlier scan. Includes the events still in memory, so the result stays complete after eviction. */
  *#extend(earlier: EventList | undefined, name: string, pacer: Pacer, onGrowth?: OnGrowth): Steps<EventList> {
    const { retained, metadata, erasures } = this.#parts;
    const { retainedFrom, head, memory } = retained;
    const stamp = retained.stamp();
    const known = earlier?.stamp.isValid === true ? earlier : undefined;
    const found = known?.found.filter(({ offset }) => offset >= retainedFrom) ?? [];
    let bytes = found.reduce((sum, event) => sum + event.bytes, OVERHEAD_BYTES + sizeOf(name));
    const next = (known?.found.at(-1)?.position ?? 0) + 1;
    const newer = offsetsInMemory(memory, name, next);
    const range = { from: Math.max(retainedFrom, (known?.to ?? 0) + 1), to: memory.floor - 1 };
    const wanted = { keys: keysOf(name, next, metadata.streams.get(name) ?? 0), isMigrated: false };
    const hasOlder = wanted.keys.length > 0 && range.from <= range.to;
    const older = hasOlder ? yield* this.#find({ ...range, keysIn: () => wanted }, pacer) : { offsets: [] };
    const batches = retained.reader(pacer, older?.reader);
    const limit = new ResultLimit('stream');
    for (const offsets of [older?.offsets ?? offsetsIn(range), newer]) {
      for (const offset of offsets) {
        // A running erasure needs the whole batch to tell what it erases.
        for (const event of takeEvents(erasures.redacted(yield* this.#read(batches, offset, stamp)), name)) {
          found.push(event);
          bytes += event.bytes;
          limit.add(event.bytes);
        }
        onGrowth?.(bytes);
      }
    }
    return new EventList(found, head, stamp, bytes);
  }

  *#read(batches: BatchReader, offset: number, stamp: HistoryStamp): Steps<AnyBatch> {
    const last = this.#lastRead;
    if (last?.stamp.isValid === true && last.batch.offset === offset) return last.batch;
    const batch = yield* batches.at(offset);
    this.#lastRead = { stamp, batch };
    return batch;
  }

  clear(): void {
    this.#lastRead = undefined;
    this.#cached.clear();
    this.#bytes = 0;
  }

  #remember(name: string, list: EventList): EventList {
    this.#parts.retained.usage.beforeCaching();
    this.#drop(name);
    if (list.bytes > cachedBytesMax()) return list;
    this.#cached.set(name, list);
    this.#bytes += list.bytes;
    for (const oldest of this.#cached.keys()) {
      if (this.#bytes <= cachedBytesMax()) break;
      this.#drop(oldest);
    }
    return list;
  }

  #drop(name: string): void {
    this.#bytes -= this.#cached.get(name)?.bytes ?? 0;
    this.#cached.delete(name);
  }
}

interface SizedEvent extends FoundEvent {
  readonly bytes: number;
}

/** Extracts a stream's events from a batch, without keeping references to its rows and other events. */
function takeEvents({ offset, at, id, meta: stored, events: all }: AnyBatch, name: string): readonly SizedEvent[] {
  const meta = withoutRecording(stored);
  const events = all.filter(({ stream }) => stream === name);
  const batch = { offset, at, id, meta, events, changes: [] };
  return events.map((event, indexInBatch) => {
    const bytes = OVERHEAD_BYTES + sizeOf(event) + (indexInBatch === 0 ? sizeOf([id, meta]) : 0);
    return { position: event.position!, offset, indexInBatch, batch, bytes };
  });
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
  constructor(
    readonly found: readonly SizedEvent[],
    readonly to: number,
    readonly stamp: HistoryStamp,
    readonly bytes: number,
  ) {}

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
