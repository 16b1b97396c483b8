import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';

/** A larger buffer, which a large append has needed, is not kept. */
const KEPT_BYTES_MAX = 2 ** 20;

/**
 * A buffer for the bytes that one synchronous call needs on the way to its result. All logs of a process can share it,
 * because it is cleared after each call: no write or reader can still use its bytes, and it keeps no erased value.
 */
export class ScratchBuffer {
  #idle: ByteWriter | undefined;

  /** @param work must leave the writer after the last byte that it has written, and must return no view of it */
  use<A>(work: (to: ByteWriter) => A): A {
    const to = this.#idle ?? new ByteWriter();
    // If the work throws, the buffer is dropped with whatever it holds.
    this.#idle = undefined;
    const result = work(to);
    if (to.bytes.length > KEPT_BYTES_MAX) return result;
    to.bytes.fill(0, 0, to.at);
    to.at = 0;
    this.#idle = to;
    return result;
  }
}
