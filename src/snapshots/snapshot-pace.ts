import { settlesWithin } from '../platform/async/settles-within.js';

/** While a snapshot is saved, the log may grow by this many bytes, plus this share of what the snapshot has written. */
const HEAD_START_BYTES = 2 ** 21;
const SHARE = 0.5;

/** The longest wait of writers, in ms. It is bounded because saving may itself wait for a transaction. */
const WAIT_MS_MAX = 1000;

/**
 * Makes writers wait for a snapshot that is overdue, which means that the log has outgrown it.
 *
 * A snapshot gets one short slice and one write in each turn of the event loop, however much the writers append in that
 * turn. While they wait, turns are short, so the snapshot gets most of the time without longer slices.
 */
export class SnapshotPace {
  /** The bytes by which the log may still grow; negative while the snapshot is overdue. */
  #credit = HEAD_START_BYTES;
  /** False after a wait times out, until the next chunk arrives. This keeps a hung snapshot from blocking writers. */
  #isAdvancing = true;
  #waiting: Promise<void> | undefined;
  #release: (() => void) | undefined;

  /** Passes on the chunks of the snapshot. */
  async *watch(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for await (const chunk of chunks) {
        this.#isAdvancing = true;
        this.#credit += SHARE * chunk.length;
        if (this.#credit >= 0) this.#release?.();
        yield chunk;
      }
    } finally {
      this.end();
    }
  }

  /** Counts bytes that the log has grown by. If the snapshot is overdue, returns what the writers should wait for. */
  afterAppend(bytes: number): Promise<void> | undefined {
    this.#credit -= bytes;
    if (this.#credit >= 0 || !this.#isAdvancing) return undefined;
    return (this.#waiting ??= this.#wait());
  }

  /** Call when the snapshot is encoded, or has failed. */
  end(): void {
    this.#credit = Infinity;
    this.#release?.();
  }

  async #wait(): Promise<void> {
    this.#isAdvancing = await settlesWithin(WAIT_MS_MAX, new Promise<void>((resolve) => (this.#release = resolve)));
    this.#waiting = this.#release = undefined;
  }
}
