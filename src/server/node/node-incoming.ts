import type { IncomingMessage, ServerResponse } from 'node:http';
import { isUint8Array } from 'node:util/types';

import { BodyBuffer, type Incoming, type RequestHead } from '../http/exchange.js';

/** What Express adds: the URL before mounting has shortened it, and the result of a body parser. */
type HostRequest = IncomingMessage & { readonly originalUrl?: string; readonly body?: unknown };

/** Builds the URL and the headers only if they are read. */
class NodeRequestHead implements RequestHead {
  readonly #request: HostRequest;
  #headers: Headers | undefined;

  constructor(request: HostRequest) {
    this.#request = request;
  }

  get method(): string {
    return this.#request.method!;
  }

  get url(): string {
    const { socket, headers, originalUrl, url } = this.#request;
    const host = headers.host ?? headers[':authority'] ?? 'localhost';
    return `${'encrypted' in socket ? 'https' : 'http'}://${String(host)}${originalUrl ?? url!}`;
  }

  get headers(): Headers {
    if (this.#headers !== undefined) return this.#headers;
    const headers = new Headers();
    for (const [name, value] of Object.entries(this.#request.headers))
      if (value !== undefined && !name.startsWith(':')) headers.append(name, String(value));
    return (this.#headers = headers);
  }
}

export class NodeIncoming implements Incoming {
  readonly head: RequestHead;
  readonly #response: ServerResponse;

  constructor(
    readonly source: HostRequest,
    response: ServerResponse,
  ) {
    this.head = new NodeRequestHead(source);
    this.#response = response;
  }

  get target(): string {
    return this.source.url!;
  }

  header(name: string): string | undefined {
    return this.source.headers[name]?.toString();
  }

  readBody(bytesMax: number): ReturnType<Incoming['readBody']> {
    const request = this.source;
    if (request.readableEnded) return Promise.resolve(earlierBody(request.body, bytesMax));
    if (request.destroyed) return Promise.reject(new Error('the client has gone'));
    return new Promise((resolve, reject) => {
      const buffer = new BodyBuffer(bytesMax);
      let fits = true;
      // The rest of a body that is too large is read and dropped, so that the client gets the answer.
      request.on('data', (chunk: Uint8Array) => {
        fits = buffer.add(chunk);
        if (!fits) resolve(undefined);
      });
      request.on('end', () => resolve(fits ? buffer.bytes() : undefined));
      request.on('error', reject).resume();
    });
  }

  onDisconnect(listener: () => void): void {
    if (this.#response.destroyed) listener();
    else this.#response.once('close', listener);
  }
}

/** The body that a parser before the handler has read: `express.json`, `express.text` or `express.raw`. */
function earlierBody(body: unknown, bytesMax: number): Awaited<ReturnType<Incoming['readBody']>> {
  if (typeof body === 'object' && !isUint8Array(body)) return { parsed: body };
  const bytes = isUint8Array(body) ? body : Buffer.from(typeof body === 'string' ? body : '');
  return bytes.length > bytesMax ? undefined : bytes;
}
