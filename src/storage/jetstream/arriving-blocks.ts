import type { Abort } from '../../platform/async/abort.js';
import { onAbort } from '../../platform/async/abort.js';

/** Blocks that are kept for a slow follower: it reads the others from the stream. */
const BLOCKS_MAX = 64;

/** The blocks that JetStream sends to a follower as they are stored. Some may be missing, late or repeated. */
export class ArrivingBlocks {
  /** Whether the follower has to read from the stream, because a block did not arrive. */
  isBehind = true;
  /** The index of the block that the follower needs next. */
  #next: number;
  readonly #blocks = new Map<number, Uint8Array>();
  #wake: (() => void) | undefined;

  constructor(next: number) {
    this.#next = next;
  }

  get next(): number {
    return this.#next;
  }

  add(index: number, block: Uint8Array): void {
    if (index < this.#next) return;
    if (this.#blocks.size < BLOCKS_MAX) this.#blocks.set(index, block);
    else this.isBehind = true;
    this.#wake?.();
  }

  /** The next block, if it has arrived. */
  take(): Uint8Array | undefined {
    const block = this.#blocks.get(this.#next);
    if (block !== undefined) this.skip();
    else if (this.#blocks.size > 0) this.isBehind = true;
    return block;
  }

  /** Continues after the next block, which was read from the stream. */
  skip(): void {
    this.#blocks.delete(this.#next++);
  }

  /** Forgets the blocks that have arrived, unless the next one is among them. */
  dropAfterGap(): void {
    if (!this.#blocks.has(this.#next)) this.#blocks.clear();
  }

  /** Resolves when a block arrives, or the signal aborts. If none does in time, some may have been missed. */
  async wait(ms: number, signal: Abort): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => {
        this.isBehind = true;
        end();
      }, ms);
      const end = (): void => {
        clearTimeout(timer);
        stopListening();
        this.#wake = undefined;
        resolve();
      };
      const stopListening = onAbort(signal, end);
      this.#wake = end;
      if (signal.aborted) end();
    });
  }
}
