import type { LogEntry, SnapshotEvery } from '../../log/byte-log.js';

/** The thresholds at which a snapshot is due if `snapshotEvery` is not set. */
export interface GrowthLimits {
  /** No snapshot is due before the log has grown by this many bytes. */
  readonly bytesMin: number;
  /** The minimum growth for a snapshot at closing. None is saved above `bytesMin`, since that could take long. */
  readonly closingBytesMin: number;
  /** No snapshot is due before this many appends, unless they are large. */
  readonly appendsMin: number;
  /** The bytes that the log stores for each append beside its batches. */
  readonly appendBytes: number;
}

/**
 * For a log that only one process writes. SQLite moves its log into the database at the same size (1000 pages of
 * 4 KiB: https://sqlite.org/wal.html#automatic_checkpoint), and so does LevelDB (`write_buffer_size` in
 * include/leveldb/options.h).
 */
const LIMITS: GrowthLimits = { bytesMin: 2 ** 22, closingBytesMin: 2 ** 18, appendsMin: 0, appendBytes: 0 };

/** With this many bytes, the number of appends no longer matters. */
const ENOUGH_BYTES = 2 ** 23;

/**
 * Each snapshot begins a new segment, which stores the updated rows whole again. So the growth of a folder counts after
 * packing. A replay has to restore the batches, so no more than this ratio of packing counts.
 */
const PACKING_RATIO_MAX = 16;

/** By default, a segment ends at this size anyway, so packing delays no snapshot beyond it. */
const PACKED_BYTES_MAX = 2 ** 26;

/** Decides when a snapshot is saved beside the log. */
export class SnapshotSchedule {
  readonly #every: SnapshotEvery | undefined;
  readonly #limits: GrowthLimits;
  /** Appends since the last snapshot was begun. */
  #appends = 0;
  /** Batches since the last snapshot was begun, and their bytes. */
  #batches = 0;
  #bytes = 0;
  /** The size of the last snapshot. */
  #snapshotBytes = 0;
  /** True while upgrades run: a snapshot would lack old fields that they read. */
  isPaused = false;
  /** As in `IndexableLog`. */
  packingRatio: () => number | undefined = () => undefined;

  /** @param every undefined to save one whenever the log has grown by the size of the last one, within the limits */
  constructor(every: SnapshotEvery | undefined, limits = LIMITS) {
    this.#every = every;
    this.#limits = limits;
  }

  get isDue(): boolean {
    if (this.isPaused) return false;
    if (this.#every === undefined) {
      const { bytesMin, appendsMin, appendBytes } = this.#limits;
      const growth = this.#bytes + this.#appends * appendBytes;
      if (this.#appends < appendsMin && growth < ENOUGH_BYTES) return false;
      const packedMin = Math.max(bytesMin, Math.min(this.#snapshotBytes, PACKED_BYTES_MAX));
      return growth >= this.#snapshotBytes && this.#packed(growth) >= packedMin;
    }
    const { batches = Infinity, bytes = Infinity } = this.#every;
    return this.#batches >= batches || this.#bytes >= bytes;
  }

  /** Whether to save a snapshot when the store is closed. Only a small one, which takes about 0.1 s. */
  get isDueAtClose(): boolean {
    if (this.isPaused || this.#every !== undefined) return false;
    return this.hasGrown && Math.max(this.#packed(this.#bytes), this.#snapshotBytes) < this.#limits.bytesMin;
  }

  /** Whether the log has grown enough to pay for a snapshot that is not due yet. */
  get hasGrown(): boolean {
    return this.#bytes >= Math.max(this.#limits.closingBytesMin, this.#snapshotBytes);
  }

  #packed(bytes: number): number {
    return bytes / Math.min(PACKING_RATIO_MAX, Math.max(1, this.packingRatio() ?? 1));
  }

  /** Counts the batches of an append after the last snapshot. */
  count(batches: number, bytes: number): void {
    this.#appends++;
    this.#batches += batches;
    this.#bytes += bytes;
  }

  /** Starts with a snapshot at an offset, and returns a function that counts the entries of the log after it. */
  startAfter(snapshotOffset: number, snapshotBytes: number): (entry: LogEntry) => void {
    this.startOver();
    this.#snapshotBytes = snapshotBytes;
    return ({ offset, body }) => {
      if (offset > snapshotOffset) this.count(1, body.length);
    };
  }

  startOver(): void {
    this.#appends = 0;
    this.#batches = 0;
    this.#bytes = 0;
  }

  /** Starts over, and measures the new snapshot while it is written. */
  async *measure(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    this.startOver();
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      yield chunk;
    }
    this.#snapshotBytes = bytes;
  }
}
