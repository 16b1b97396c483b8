import type { AnyBatch } from '../batch.js';
import type { Log } from '../log.js';
import type { Feed } from '../memory/feed.js';
import { compactedError } from '../position.js';
import type { StoredBatches, StoredCursor } from './stored-batches.js';

export interface StoredReaderParts {
  readonly log: Log;
  readonly feed: Feed;
  readonly stored: StoredBatches;
}

/** Reads the stored batches from an offset up to the oldest one in memory, one at a time and only on demand. */
export class StoredReader {
  readonly #parts: StoredReaderParts;
  readonly #onLoaded: () => void;
  readonly #stopListening: () => void;
  readonly #epoch: number;
  readonly #erasures: number;
  readonly #last: number;
  #next: number;
  /** Undefined once it is closed. */
  #cursor: StoredCursor | undefined;
  #loaded: { readonly batch: AnyBatch } | { readonly error: unknown } | undefined;
  #isLoading = false;

  /** @param onLoaded called when a read that `take` has started is over */
  constructor(parts: StoredReaderParts, from: number, onLoaded: () => void) {
    const { log, feed, stored } = parts;
    this.#parts = parts;
    this.#onLoaded = onLoaded;
    this.#epoch = log.epoch;
    this.#erasures = log.erasures;
    this.#next = from;
    this.#last = log.floor - 1;
    this.#cursor = stored.cursor();
    // A stream that nobody reads must not keep batches that were replaced, or whose store is closed.
    const closeIfOver = (): void => {
      if (this.isOver) this.close();
    };
    this.#stopListening = feed.add({ deliver: closeIfOver, reset: closeIfOver, end: () => this.close() });
  }

  /** True if it has returned all its batches, or if a restore or an erasure may have changed them. */
  get isOver(): boolean {
    const { epoch, erasures } = this.#parts.log;
    return this.#next > this.#last || epoch !== this.#epoch || erasures !== this.#erasures;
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
      await this.#parts.stored.whenStable?.();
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
