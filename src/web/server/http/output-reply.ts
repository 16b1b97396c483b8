import type { Output } from '../resources/output.js';
import { JSON_HEADERS, type Reply } from './exchange.js';

/** An answer with JSON. A long one is streamed, so that it counts until the client has read it. */
export function outputReply(output: Output): Reply {
  if (output.chunks.length === 0) return { status: 200, headers: JSON_HEADERS, body: output.rest };
  output.flush();
  const length = output.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  return { status: 200, headers: { ...JSON_HEADERS, 'content-length': String(length) }, body: new LongAnswer(output) };
}

/** The chunks of a complete answer. As each is read, its memory charge moves from the output to the `Delivery`. */
export class LongAnswer implements AsyncIterableIterator<Uint8Array> {
  readonly #output: Output;
  #failure: { readonly reason: unknown } | undefined;

  constructor(output: Output) {
    this.#output = output;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Uint8Array, undefined>> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure.reason);
    const value = this.#output.chunks.shift();
    if (value === undefined) return Promise.resolve({ done: true, value });
    this.#output.charge.add(-value.length);
    return Promise.resolve({ done: false, value });
  }

  /** Frees the chunks that are left. Reading them then fails with the reason. */
  drop(reason: unknown): void {
    if (this.#output.chunks.length > 0) this.#failure = { reason };
    this.#output.chunks.length = 0;
  }
}
