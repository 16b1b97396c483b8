import type { AnyBatch } from '../../log/batch.js';
import type { Log } from '../../log/log.js';
import type { Feed } from '../../log/memory/feed.js';
import { compactedError } from '../../log/position.js';
import type { StoredSource, StoredSourceReader } from '../../log/streams/cursor.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { MemoirError } from '../../platform/errors.js';
import type { BatchSequence } from '../../log/history/batch-sequence.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';

/** The batches of a log outside the process. */
export interface StoredBatches {
  /** The oldest batch that can be read. */
  readonly floor: number;
  /** See `StoredSource`. Absent in a fork. */
  deletesBatches?(): boolean;
  readonly schemaOfState?: StoredSource['schemaOfState'];
  /** The caller discards the cursor, and the batches read from it, after a restore or an erasure. */
  cursor(selection?: BatchSelection): StoredCursor;
  /** Resolves when a restore or erasure that is under way has ended. A read that fails because of one is repeated. */
  whenStable(): Promise<void>;
}

/** Reads stored batches under the current schema, with read-ahead for sequential access. It keeps no file open. */
export interface StoredCursor {
  /** As `BatchReader.find`: undefined if the batch was not read ahead, or it is time to yield. */
  find(offset: number, last?: number): AnyBatch | undefined;
  load(offset: number): Promise<AnyBatch>;
}

/** Reads the batches from the first one to `last`. With a selection, it may leave out those that have nothing of it. */
export function readUpTo(stored: StoredBatches, last: number, selection?: BatchSelection): BatchSequence {
  const cursor = stored.cursor(selection);
  let next = 1;
  const takeReady = (): AnyBatch | undefined => {
    const batch = next <= last ? cursor.find(next, last) : undefined;
    if (batch !== undefined) next = batch.offset + 1;
    return batch;
  };
  return {
    takeReady,
    select: (selected) => readUpTo(stored, last, selected),
    async *[Symbol.asyncIterator]() {
      while (next <= last) yield takeReady() ?? (await cursor.load(next++));
    },
  };
}

interface StoredReaderParts {
  readonly log: Log;
  readonly feed: Feed;
  readonly stored: StoredBatches;
  readonly selection?: BatchSelection | undefined;
}

/** Lets the streams of a store read its stored batches. */
export function storedSource(parts: StoredReaderParts): StoredSource {
  return {
    get floor() {
      return parts.stored.floor;
    },
    deletesBatches: () => parts.stored.deletesBatches?.() ?? false,
    schemaOfState: async (offset) => await parts.stored.schemaOfState?.(offset),
    open: (onLoaded, selection) => new StreamReader({ ...parts, selection }, onLoaded),
    whenStable: () => parts.stored.whenStable(),
  };
}

/** Reads each batch of a stream from memory if it is there, and otherwise from the stored log. */
class StreamReader implements StoredSourceReader {
  readonly #parts: StoredReaderParts;
  readonly #onLoaded: () => void;
  #reader: StoredReader | undefined;

  constructor(parts: StoredReaderParts, onLoaded: () => void) {
    this.#parts = parts;
    this.#onLoaded = onLoaded;
  }

  read(offset: number): AnyBatch | undefined {
    const { log, feed, selection } = this.#parts;
    if (this.#reader?.isOver === true) this.close();
    if (offset >= log.floor) return log.at(offset, selection);
    if (feed.closed) throw closedError(offset);
    this.#reader ??= new StoredReader(this.#parts, offset, this.#onLoaded);
    return this.#reader.take();
  }

  close(): void {
    this.#reader?.close();
    this.#reader = undefined;
  }
}

/** Reads the stored batches from an offset up to the oldest one in memory, one at a time and only on demand. */
class StoredReader {
  readonly #parts: StoredReaderParts;
  readonly #onLoaded: () => void;
  readonly #stopListening: () => void;
  readonly #stamp: HistoryStamp;
  readonly #last: number;
  #next: number;
  /** Undefined once this reader is closed. */
  #cursor: StoredCursor | undefined;
  #loaded: { readonly batch: AnyBatch } | { readonly error: unknown } | undefined;
  #isLoading = false;

  /** @param onLoaded called when a read that `take` has started is over */
  constructor(parts: StoredReaderParts, from: number, onLoaded: () => void) {
    const { log, feed, stored } = parts;
    this.#parts = parts;
    this.#onLoaded = onLoaded;
    this.#stamp = log.stamp();
    this.#next = from;
    this.#last = log.floor - 1;
    this.#cursor = stored.cursor(parts.selection);
    // A stream that nobody reads must not keep batches that were replaced, or whose store is closed.
    const closeIfOver = (): void => {
      if (this.isOver) this.close();
    };
    this.#stopListening = feed.add({ deliver: closeIfOver, reset: closeIfOver, end: () => this.close() });
  }

  /** True if it has returned all its batches, or if a restore or an erasure may have changed them. */
  get isOver(): boolean {
    return this.#next > this.#last || !this.#stamp.isValid;
  }

  /** The next batch if it is loaded; otherwise starts to load it. @throws what the read has failed with */
  take(): AnyBatch | undefined {
    if (this.#isLoading) return undefined;
    const loaded = this.#loaded;
    if (loaded !== undefined && 'error' in loaded) throw loaded.error;
    const batch = loaded?.batch ?? (this.#next < this.#floor ? undefined : this.#cursor?.find(this.#next));
    this.#loaded = undefined;
    if (batch === undefined) void this.#load();
    else this.#next++;
    return batch;
  }

  close(): void {
    if (this.#cursor === undefined) return;
    this.#cursor = this.#loaded = undefined;
    this.#stopListening();
  }

  get #floor(): number {
    return Math.min(this.#parts.stored.floor, this.#parts.log.floor);
  }

  async #load(): Promise<void> {
    this.#isLoading = true;
    try {
      this.#loaded = { batch: await this.#read() };
    } catch (error) {
      await this.#parts.stored.whenStable();
      this.#loaded = { error };
    }
    this.#isLoading = false;
    this.#onLoaded();
  }

  async #read(): Promise<AnyBatch> {
    if (this.#next < this.#floor) throw compactedError(this.#parts.log, this.#next, this.#floor);
    return await this.#cursor!.load(this.#next);
  }
}

function closedError(offset: number): MemoirError {
  const message = `the store closed before the stream had read batch ${offset}: open it, and resume there`;
  return new MemoirError('StoreClosed', message, { offset });
}
