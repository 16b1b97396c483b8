import { assert } from '../../platform/assert.js';
import type { AnyBatch } from '../batch.js';
import type { Log } from '../log.js';
import type { Feed } from '../memory/feed.js';
import { compactedError } from '../position.js';
import type { StoredBatches } from './stored-batches.js';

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
  #batches: AsyncIterator<AnyBatch> | undefined;
  #loaded: { readonly batch: AnyBatch } | { readonly error: unknown } | undefined;
  #isLoading = false;
  #isClosed = false;

  /** @param onLoaded called when a read that `take` has started is over */
  constructor(parts: StoredReaderParts, from: number, onLoaded: () => void) {
    const { log, feed } = parts;
    this.#parts = parts;
    this.#onLoaded = onLoaded;
    this.#epoch = log.epoch;
    this.#erasures = log.erasures;
    this.#next = from;
    this.#last = log.floor - 1;
    // A stream that nobody reads must not keep files open that were replaced, or whose store is closed.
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
    const loaded = this.#loaded;
    if (loaded === undefined) {
      if (!this.#isLoading) void this.#load();
      return undefined;
    }
    if ('error' in loaded) throw loaded.error;
    this.#loaded = undefined;
    this.#next++;
    return loaded.batch;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#loaded = undefined;
    this.#stopListening();
    // Nothing is lost if a file that was only read cannot be closed.
    this.#batches?.return?.().catch(() => undefined);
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
    const { log, stored } = this.#parts;
    const floor = Math.min(stored.floor, log.floor);
    if (this.#next < floor) throw compactedError(log, this.#next, floor);
    this.#batches ??= stored.read(this.#next, this.#last)[Symbol.asyncIterator]();
    const read = await this.#batches.next();
    assert(read.done !== true && read.value.offset === this.#next, 'stored batches have no gaps');
    return read.value;
  }
}
