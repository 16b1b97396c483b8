import type { Charge } from './memory-account.js';

/** A text of more characters than this is sent in several chunks. */
const CHUNK_LENGTH = 2 ** 16;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The text of an answer or a message while it is written. Each chunk is charged, so it cannot outgrow the limits. */
export class Output {
  readonly chunks: Uint8Array[] = [];
  /** The text that follows the chunks. */
  rest = '';

  /** @param onFirstChunk is called before anything is charged, which a short text never is */
  constructor(
    readonly charge: Charge,
    readonly onFirstChunk?: () => void,
  ) {}

  /** @throws `ProblemError` if the memory is refused */
  write(text: string): void {
    this.rest += text;
    if (this.rest.length > CHUNK_LENGTH) this.flush();
  }

  /** Writes text that is encoded already. @throws as `write` */
  append(chunks: readonly Uint8Array[]): void {
    if (chunks.length === 1 && chunks[0]!.length < CHUNK_LENGTH) return this.write(decoder.decode(chunks[0]));
    this.flush();
    for (const chunk of chunks) this.#add(chunk);
  }

  /** Encodes the buffered text in `rest` as a chunk. @throws as `write` */
  flush(): void {
    if (this.rest === '') return;
    const chunk = encoder.encode(this.rest);
    this.rest = '';
    this.#add(chunk);
  }

  #add(chunk: Uint8Array): void {
    if (this.chunks.push(chunk) === 1) this.onFirstChunk?.();
    this.charge.add(chunk.length);
  }
}
