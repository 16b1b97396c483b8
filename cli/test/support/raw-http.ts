// HTTP/1.1 over plain sockets, so that tests see the bytes that Node's parser would normalize.
// A character of a string stands for one byte.
import type { Socket } from 'node:net';

export interface RawMessage {
  readonly startLine: string;
  /** Whole lines, in their order. */
  readonly headers: readonly string[];
  readonly body: string;
  readonly trailers: readonly string[];
}

export const lines = (list: readonly string[]): string => `${list.map((line) => `${line}\r\n`).join('')}\r\n`;

export function chunked(chunks: readonly string[], trailers: readonly string[]): string {
  const encoded = chunks.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`);
  return `${encoded.join('')}0\r\n${lines(trailers)}`;
}

export class RawReader {
  readonly #chunks: AsyncIterator<string>;
  #buffer = '';

  constructor(socket: Socket) {
    this.#chunks = socket.setEncoding('latin1')[Symbol.asyncIterator]();
  }

  async request(): Promise<RawMessage> {
    const [startLine, ...headers] = await this.#lines();
    return { startLine: startLine!, headers, ...(await this.#body(headers, false)) };
  }

  /** The interim answers, and then the final one. */
  async answers(method: string): Promise<RawMessage[]> {
    const [startLine, ...headers] = await this.#lines();
    const status = Number(startLine!.split(' ')[1]);
    const message = { startLine: startLine!, headers, body: '', trailers: [] };
    if (status < 200) return [message, ...(await this.answers(method))];
    if (method === 'HEAD' || status === 204 || status === 304) return [message];
    return [{ ...message, ...(await this.#body(headers, true)) }];
  }

  /** Everything until the connection closes. */
  async rest(): Promise<string> {
    while (await this.#fill());
    return this.#take(this.#buffer.length);
  }

  async #body(headers: readonly string[], mayEndByClosing: boolean): Promise<Pick<RawMessage, 'body' | 'trailers'>> {
    if (headers.some((line) => /^transfer-encoding:/i.test(line))) {
      let body = '';
      for (let size; (size = parseInt(await this.#line(), 16)) > 0; await this.#line()) body += await this.#take(size);
      return { body, trailers: await this.#lines() };
    }
    const length = headers.find((line) => /^content-length:/i.test(line))?.split(':')[1];
    const endsByClosing = length === undefined && mayEndByClosing;
    return { body: await (endsByClosing ? this.rest() : this.#take(Number(length ?? 0))), trailers: [] };
  }

  async #lines(): Promise<string[]> {
    const read = [];
    for (let line; (line = await this.#line()) !== '';) read.push(line);
    return read;
  }

  async #line(): Promise<string> {
    while (!this.#buffer.includes('\r\n')) await this.#fillOrThrow();
    return (await this.#take(this.#buffer.indexOf('\r\n') + 2)).slice(0, -2);
  }

  async #take(length: number): Promise<string> {
    while (this.#buffer.length < length) await this.#fillOrThrow();
    const taken = this.#buffer.slice(0, length);
    this.#buffer = this.#buffer.slice(length);
    return taken;
  }

  async #fillOrThrow(): Promise<void> {
    if (!(await this.#fill())) throw new Error('the connection has closed');
  }

  async #fill(): Promise<boolean> {
    const { done, value } = await this.#chunks.next();
    if (!done) this.#buffer += value;
    return !done;
  }
}
