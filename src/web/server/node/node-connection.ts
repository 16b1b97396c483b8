import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';

import type { Chunk } from '../http/exchange.js';

/** node:http2 adds `stream`, and the middleware `compression` of Express adds `flush`. */
type HostResponse = ServerResponse & { readonly stream?: ServerHttp2Stream; flush?(): void };

/** The close callbacks of each socket's pipelined requests. A listener for each would make Node warn of a leak. */
const pipelined = new WeakMap<Socket, Set<() => void>>();

/** The connection to the client for one response, with the same interface for HTTP/1.1 and HTTP/2. */
export class NodeConnection {
  readonly #request: IncomingMessage;
  readonly #response: HostResponse;
  readonly #stream: ServerHttp2Stream | undefined;
  /** The close listeners. Undefined once the connection is closed. */
  #listeners: (() => void)[] | undefined = [];
  #resume: (() => void) | undefined;

  constructor(request: IncomingMessage, response: HostResponse) {
    this.#request = request;
    this.#response = response;
    this.#stream = request.httpVersionMajor === 2 ? response.stream : undefined;
    // A response of node:http2 has no `destroyed`, and does not emit `close` if a HEAD request is cancelled.
    const emitter = this.#stream ?? response;
    if (emitter.destroyed || this.#stream?.closed === true) this.#close();
    else emitter.on('close', this.#close);
    // After a reset with NO_ERROR, a stream that has unsent data never closes by itself.
    this.#stream?.on('aborted', () => queueMicrotask(() => this.destroy()));
    if (this.#isQueued) this.#watchSocket(request.socket);
  }

  get isClosed(): boolean {
    return this.#listeners === undefined;
  }

  /** Calls the listener when the answer is flushed or the client has gone, or at once if that has happened. */
  onClose(listener: () => void): void {
    if (this.#listeners === undefined) listener();
    else this.#listeners.push(listener);
  }

  writeHead(status: number, headers: Readonly<Record<string, string | string[]>>): void {
    if (this.#stream === undefined) return void this.#response.writeHead(status, headers);
    // HTTP/2 forbids the header Connection (RFC 9113, section 8.2.2). Close the session instead, which sends GOAWAY.
    const { connection, ...others } = headers;
    this.#response.writeHead(status, others);
    if (connection === 'close') this.#stream.session?.close();
  }

  /** Writes a body, and asks for each chunk only when the connection has room for it. It does not end the response. */
  async writeAll(next: () => Promise<Chunk | undefined>): Promise<void> {
    const response = this.#response;
    response.on('drain', () => this.#resume?.());
    response.flushHeaders();
    while (await this.#writeNext(next));
  }

  /**
   * Writes one chunk; returns false at the end. Inlined in the loop, it would retain chunks while the stream is open.
   */
  async #writeNext(next: () => Promise<Chunk | undefined>): Promise<boolean> {
    const chunk = await next();
    if (chunk === undefined || this.isClosed) return false;
    const hasRoom = this.#response.write(chunk);
    // `compression` holds data back until this is called.
    this.#response.flush?.();
    if (!hasRoom) await new Promise<void>((resolve) => (this.isClosed ? resolve() : (this.#resume = resolve)));
    return true;
  }

  end(text?: string): void {
    const response = this.#response;
    if (this.#stream === undefined) return void response.end(text);
    if (text !== undefined && text !== '') response.write(text);
    // Flush before ending: a node:http2 stream does not emit `aborted` after `end` was called.
    if (response.writableLength > 0) response.write('', () => response.end());
    else response.end();
  }

  /** Breaks off the answer. */
  destroy(): void {
    // Without an error, node:http2 resets the stream with NO_ERROR, which a client can take for its end.
    if (this.#stream !== undefined) this.#stream.destroy(new Error('the answer is incomplete'));
    else if (this.#isQueued) this.#request.socket.destroy();
    else this.#response.destroy();
  }

  /** True for a pipelined response that waits for earlier ones. It has no socket yet, and so gets no `close` event. */
  get #isQueued(): boolean {
    return this.#stream === undefined && this.#response.socket === null && !this.#response.writableFinished;
  }

  #watchSocket(socket: Socket): void {
    if (socket.destroyed) return this.#close();
    const closers = pipelined.get(socket) ?? new Set();
    if (!pipelined.has(socket)) socket.once('close', () => closers.forEach((close) => close()));
    pipelined.set(socket, closers.add(this.#close));
    this.onClose(() => closers.delete(this.#close));
  }

  readonly #close = (): void => {
    const listeners = this.#listeners ?? [];
    this.#listeners = undefined;
    for (const listener of listeners) listener();
    this.#resume?.();
  };
}
