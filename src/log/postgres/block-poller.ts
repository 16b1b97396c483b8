import { Cancellation, onAbort, type Abort } from '../../platform/abort.js';
import { platform } from '../../platform/platform.js';
import type { AppendListener } from './append-listener.js';
import type { BlockPage } from './log-statements.js';

/** Without notifications, the wait after a block, in ms. It doubles while there is none, up to the maximum. */
const FIRST_POLL_MS = 4;
const POLL_MS_MAX = 100;

/** With notifications, the wait after which one may have been missed, in ms. */
const SILENCE_MS = 1000;

/** Follows a log by reading its end: when it is woken, and from time to time. */
export class BlockPoller {
  readonly #listener: AppendListener;
  #next: number;
  /** The next block, if this process has appended it. */
  #own: Uint8Array | undefined;
  #isDue = true;
  #woken = new Cancellation();

  constructor(from: number, listener: AppendListener) {
    this.#next = from;
    this.#listener = listener;
  }

  /** @param last the index of a block that exists, if one is known */
  wake(last = Infinity): void {
    if (last < this.#next) return;
    this.#isDue = true;
    this.#woken.abort();
  }

  /** Saves reading a block that this process has appended. */
  add(index: number, block: Uint8Array): void {
    if (index !== this.#next) return this.wake(index);
    this.#own = block;
    this.#woken.abort();
  }

  async *blocks(read: (from: number) => Promise<BlockPage>, signal: Abort): AsyncGenerator<Uint8Array> {
    for (let pollMs = FIRST_POLL_MS; !signal.aborted;) {
      const { isListening } = this.#listener;
      if (this.#own === undefined && !this.#isDue) await this.#wait(isListening ? SILENCE_MS : pollMs, signal);
      if (this.#isOver(signal)) return;
      const blocks = this.#own === undefined ? await this.#read(read, isListening) : [this.#own];
      pollMs = blocks.length > 0 ? FIRST_POLL_MS : Math.min(POLL_MS_MAX, 2 * pollMs);
      for (const block of blocks) {
        this.#next++;
        this.#own = undefined;
        yield block;
      }
    }
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isOver(signal: Abort): boolean {
    return signal.aborted;
  }

  async #read(read: (from: number) => Promise<BlockPage>, isListening: boolean): Promise<readonly Uint8Array[]> {
    const wasAnnounced = this.#isDue || !isListening;
    this.#isDue = false;
    const { blocks, isFull } = await read(this.#next);
    if (blocks.length > 0 && !wasAnnounced && !this.#hasNews()) this.#listener.reconnect();
    if (isFull) this.#isDue = true;
    return blocks;
  }

  #hasNews(): boolean {
    return this.#isDue || this.#own !== undefined;
  }

  async #wait(ms: number, signal: Abort): Promise<void> {
    const woken = new Cancellation();
    this.#woken = woken;
    const stopListening = onAbort(signal, () => woken.abort());
    await platform.wait(ms, woken);
    stopListening();
  }
}
