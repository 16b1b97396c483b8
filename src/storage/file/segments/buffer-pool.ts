import { nextPageSize } from '../../../codecs/bytes/page-size.js';

const POOLED_BYTES_MAX = 2 ** 12;

/**
 * Allocates small buffers as parts of a larger one, and never uses a part twice. V8 takes a buffer of more than 64
 * bytes from `malloc`, which costs more than framing a batch.
 */
export class BufferPool {
  #page = new ArrayBuffer(0);
  #pageSize = 0;
  #used = 0;

  /** Returns a zero-filled buffer. */
  allocate(length: number): Uint8Array {
    if (length > POOLED_BYTES_MAX) return new Uint8Array(length);
    if (this.#used + length > this.#page.byteLength) {
      this.#pageSize = nextPageSize(this.#pageSize);
      this.#page = new ArrayBuffer(Math.max(length, this.#pageSize));
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#page, this.#used, length);
    this.#used += length;
    return bytes;
  }
}
