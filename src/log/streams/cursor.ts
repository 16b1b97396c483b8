import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../batch.js';
import { erasesOf } from '../erasure/erasure-batch.js';
import type { BatchFilter } from './change-filter.js';
import type { Log } from '../log.js';
import type { Feed } from '../memory/feed.js';
import { lineageChangedError, startOffset, type Bound } from '../position.js';
import type { HistoryStamp } from '../history/history-stamp.js';
import { reachesSource, type SourceProgress } from './source-progress.js';
import type { BatchSelection } from '../history/batch-selection.js';

/** A status item that a change stream with `markers: true` emits between batches. */
export interface Marker {
  /**
   * `caughtUp`: the history has been read, and live batches follow. `progress`: the stream has skipped all batches up
   * to this offset. `reset`: the store was restored to the state at this offset, and later batches follow; read the
   * state again.
   */
  readonly marker: 'caughtUp' | 'progress' | 'reset';
  readonly offset: number;
  /** With `reset`: the new id of the log. */
  readonly lineage?: string;
  /** With `progress`: the offset of an erasure among the skipped batches. Compare your copies with the store. */
  readonly erasure?: number;
}

/** How to read a stream. */
export interface StreamPlan {
  /** Where to begin; only new batches if undefined. */
  readonly from: Bound | undefined;
  /** The stream may begin after a batch up to this one, even if that is still pending. Default: the head. */
  readonly readableHead?: number;
  readonly narrow: BatchFilter;
  /** The parts of batches that `narrow` needs. Default: all. */
  readonly selection?: BatchSelection | undefined;
  /** The number of skipped batches after which a progress marker is sent; no markers at all if undefined. */
  readonly progressEvery: number | undefined;
}

/** A log outside the process. Streams read from it the batches that memory no longer has. */
export interface StoredSource {
  /** The oldest batch that can be read. */
  readonly floor: number;
  /** True if the log outlives the process, and is set to delete old batches. */
  deletesBatches(): boolean;
  /** The schema that a batch was written with, or that of the oldest batch if it is gone. Undefined if unknown. */
  schemaOfState(offset: number): Promise<SchemaMapping | undefined>;
  /** @param onLoaded called when `read` has returned nothing, and can be called again */
  open(onLoaded: () => void, selection?: BatchSelection): StoredSourceReader;
  /** Resolves when a restore or erasure that is under way has ended. */
  whenStable(): Promise<void>;
}

/** Reads the batches of one stream in order, from memory where that has them. */
export interface StoredSourceReader {
  /** Undefined while the batch is being loaded. */
  read(offset: number): AnyBatch | undefined;
  /** Drops what it has read ahead. It can still be used. */
  close(): void;
}

/** Where a stream finds its batches. */
export interface StreamSource {
  readonly log: Log;
  readonly feed: Feed;
  /** Undefined if there are no batches but those in memory. */
  readonly stored: StoredSource | undefined;
  readonly progress?: SourceProgress | undefined;
  /** See `Streams.locate`. */
  readonly locate: (date: Date) => number | Promise<number>;
}

/** The oldest batch that a stream can read. A shared log can hold batches before `retainedFrom` for named consumers. */
export function streamFloor({ log, stored }: Pick<StreamSource, 'log' | 'stored'>): number {
  return Math.min(log.floor, stored?.floor ?? Infinity);
}

/**
 * Reads the batches of a log from an offset on: first history, then live, without gaps or repetition. Whenever memory
 * lacks the next batch, it comes from the stored log. Items are read on demand, so history is never buffered. Push and
 * pull streams both use it.
 */
export class Cursor {
  /** Called when `take` has returned nothing because it had to read the stored log, and can be called again. */
  onLoaded: (() => void) | undefined;
  readonly #log: Log;
  readonly #plan: StreamPlan;
  readonly #stored: StoredSourceReader | undefined;
  /** Set only for a background projection. */
  readonly #reachesSource: ((offset: number) => boolean) | undefined;
  #next: number;
  /** Set during the search for the start time, and after it fails. `take` calls it to throw any error. */
  #checkSearch: (() => void) | undefined;
  #skipped = 0;
  #caughtUp: boolean;
  #lineage: string;
  #stamp: Pick<HistoryStamp, 'wasRestored' | 'hasDiverged'>;

  constructor(source: StreamSource, plan: StreamPlan) {
    const { log, stored, progress } = source;
    this.#reachesSource = progress && reachesSource(progress);
    this.#log = log;
    this.#plan = plan;
    const floor = streamFloor(source);
    this.#caughtUp = plan.progressEvery === undefined;
    this.#lineage = log.lineage;
    this.#stamp = log.stamp();
    this.#next = this.#begin(source, floor);
    this.#stored = stored?.open(() => this.onLoaded?.(), plan.selection);
  }

  /** Returns the first offset to read. */
  #begin({ log, feed, locate }: StreamSource, floor: number): number {
    const from = this.#plan.from instanceof Date ? locate(this.#plan.from) : this.#plan.from;
    const head = Math.max(log.head, this.#plan.readableHead ?? 0);
    if (!(from instanceof Promise)) return startOffset(log, from ?? log.head + 1, floor, head);
    void this.#beginAt(from, feed);
    return floor;
  }

  async #beginAt(search: Promise<number>, feed: Feed): Promise<void> {
    const checkOpen = (this.#checkSearch = (): void => {
      if (feed.closed) throw new MemoirError('StoreClosed', 'the store was closed before the stream has begun');
    });
    const [found] = await Promise.allSettled([search]);
    // Discard the search result if a restore has repositioned the stream meanwhile.
    if (this.#checkSearch !== checkOpen) return;
    if (found.status === 'fulfilled') {
      this.#next = found.value;
      this.#checkSearch = undefined;
    } else {
      this.#checkSearch = () => {
        throw found.reason;
      };
    }
    this.onLoaded?.();
  }

  /** The next offset to read. */
  get next(): number {
    return this.#next;
  }

  get hasMarkers(): boolean {
    return this.#plan.progressEvery !== undefined;
  }

  /** Makes `take` return the marker `caughtUp` once more, for a caller that cannot pass it on yet. */
  postponeCaughtUp(): void {
    this.#caughtUp = false;
  }

  /** True while the next batch is not in memory. */
  get isBehind(): boolean {
    return this.#next < this.#log.floor;
  }

  /** False after a restore to different history, until `take` reports it. `next` then refers to the old log. */
  get #isInCurrentLog(): boolean {
    return !this.#stamp.hasDiverged;
  }

  /** True if `take` is about to report a restore, by a marker or an error. */
  get isReset(): boolean {
    return this.#plan.progressEvery === undefined ? !this.#isInCurrentLog : this.#stamp.wasRestored;
  }

  /**
   * The next item up to an offset; undefined if there is none, or if it is being read from the stored log.
   *
   * @throws `OffsetCompacted` if retention has removed the next batch; `LineageChanged` if the store was restored to
   *   other content, and the stream has no markers to report it; `StoreClosed` if only the closed log has the batch
   */
  take(upTo = this.#log.head): AnyBatch | Marker | undefined {
    const { narrow, selection, progressEvery } = this.#plan;
    if (this.#stamp.wasRestored) {
      const reset = this.#handleReset();
      if (reset !== undefined) return reset;
    }
    if (this.#checkSearch !== undefined) {
      this.#checkSearch();
      return undefined;
    }
    while (this.#next <= upTo) {
      const read = this.#stored === undefined ? this.#log.at(this.#next, selection) : this.#stored.read(this.#next);
      if (read === undefined) return undefined;
      this.#next++;
      const batch = narrow(read);
      if (batch !== undefined) {
        this.#skipped = 0;
        return batch;
      }
      if (progressEvery !== undefined && erasesOf(read) !== undefined) {
        this.#skipped = 0;
        return { marker: 'progress', offset: read.offset, erasure: read.offset };
      }
      if (++this.#skipped === progressEvery) {
        this.#skipped = 0;
        return { marker: 'progress', offset: this.#next - 1 };
      }
    }
    if (this.#caughtUp || upTo < this.#log.head || this.#reachesSource?.(upTo) === false) return undefined;
    this.#caughtUp = true;
    return { marker: 'caughtUp', offset: Math.min(this.#next - 1, this.#log.head) };
  }

  /** Drops the stored batches that it has read ahead. */
  close(): void {
    this.#stored?.close();
  }

  #handleReset(): Marker | undefined {
    this.close();
    const { head, lineage } = this.#log;
    const previous = this.#lineage;
    const isDiscontinuous = !this.#isInCurrentLog;
    this.#lineage = lineage;
    this.#stamp = this.#log.stamp();
    // A stream without markers cannot report a gap, so it fails. If the log only skipped ahead, the next read throws
    // `OffsetCompacted` for the missing batches.
    if (this.#plan.progressEvery === undefined) {
      if (isDiscontinuous) throw lineageChangedError(this.#log, previous);
      return undefined;
    }
    this.#next = head + 1;
    this.#checkSearch = undefined;
    this.#skipped = 0;
    // A projection that starts over has yet to catch up.
    this.#caughtUp ||= this.#reachesSource === undefined;
    return { marker: 'reset', offset: head, lineage };
  }
}
