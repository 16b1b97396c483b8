const BYTES_MAX = 2 ** 22;
const READS_MAX = 32;
const FIRST_READS = 4;
/** The number of concurrent reads by which the window grows after each response. */
const GROWTH = 2;

/**
 * Limits the bytes that are on their way to this process. A server closes a connection that it cannot write to within
 * its `write_deadline`, and everything else has to wait behind them. The size of a message is not known before it has
 * arrived, so the limit is a number of reads, which follows the sizes of the latest messages.
 */
export class ReadWindow {
  #size = FIRST_READS;
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  /** The number of reads that may run at the same time. */
  get size(): number {
    return this.#size;
  }

  async run(read: () => Promise<Uint8Array | undefined>): Promise<Uint8Array | undefined> {
    if (this.#running < this.#size) this.#running++;
    else await new Promise<void>((resolve) => void this.#waiting.push(resolve));
    // Grow only if over half of the window is in use. Otherwise a success does not prove spare bandwidth.
    const growth = 2 * this.#running > this.#size ? GROWTH : 0;
    try {
      const bytes = await read();
      const fitting = Math.floor(BYTES_MAX / (bytes?.length ?? 0));
      this.#size = Math.max(1, Math.min(this.#size + growth, fitting, READS_MAX));
      return bytes;
    } catch (error) {
      this.#size = Math.ceil(this.#size / 2);
      throw error;
    } finally {
      this.#running--;
      for (; this.#running < this.#size && this.#waiting.length > 0; this.#running++) this.#waiting.shift()!();
    }
  }
}
