import type { IncomingMessage } from 'node:http';
import { isUint8Array } from 'node:util/types';

import type { Incoming, ParsedBody, RequestHead } from '../http/exchange.js';
import type { NodeConnection } from './node-connection.js';

/** What Express adds: the URL before mounting has shortened it, and the result of a body parser. */
type HostRequest = IncomingMessage & { readonly originalUrl?: string; readonly body?: unknown };

/** The start of a target in absolute form (RFC 9112, section 3.2.2). Express keeps it when it mounts a handler. */
const ORIGIN = /^https?:\/\/[^/?#]*/i;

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
    const request = this.#request;
    return originOf(request) + withoutOrigin(request.originalUrl ?? request.url!);
  }

  get headers(): Headers {
    return (this.#headers ??= headersOf(this.#request));
  }
}

export class NodeIncoming implements Incoming {
  readonly head: RequestHead;
  readonly target: string;
  readonly #connection: NodeConnection;

  constructor(
    readonly source: HostRequest,
    connection: NodeConnection,
  ) {
    this.head = new NodeRequestHead(source);
    this.target = targetOf(source);
    this.#connection = connection;
  }

  header(name: string): string | undefined {
    return this.source.headers[name]?.toString();
  }

  readBody(take: (chunk: Uint8Array) => boolean): Promise<ParsedBody | undefined> {
    const request = this.source;
    if (request.readableEnded) {
      const body = earlierBody(request);
      if ('parsed' in body) return Promise.resolve(body);
      take(body);
      return Promise.resolve(undefined);
    }
    if (request.destroyed) return Promise.reject(new Error('the client has gone'));
    return new Promise((resolve, reject) => {
      // The rest of a body that is refused is read and dropped, so that the client gets the answer.
      request.on('data', (chunk: Uint8Array) => take(chunk) || resolve(undefined));
      request.on('end', () => resolve(undefined));
      request.on('error', reject).resume();
    });
  }

  onDisconnect(listener: () => void): void {
    this.#connection.onClose(listener);
  }
}

/** The path and the query string, without the part that Express has removed for mounting. */
export function targetOf({ url }: IncomingMessage): string {
  return withoutOrigin(url!);
}

function withoutOrigin(target: string): string {
  return target.startsWith('/') ? target : target.replace(ORIGIN, '').replace(/^\/?/, '/');
}

/** The scheme and the host that a request was sent to. A target in absolute form overrides the header Host. */
export function originOf(request: IncomingMessage): string {
  const { headers, url } = request;
  const scheme = headers[':scheme'] ?? ('encrypted' in request.socket ? 'https' : 'http');
  const authority = headers.host ?? headers[':authority'] ?? 'localhost';
  return ORIGIN.exec(url!)?.[0] ?? `${String(scheme)}://${String(authority)}`;
}

export function headersOf(request: IncomingMessage): Headers {
  const headers = new Headers();
  for (const [name, value] of Object.entries(request.headers))
    if (value !== undefined && !name.startsWith(':')) headers.append(name, String(value));
  return headers;
}

/** The body that a parser before the handler has read: `express.json`, `express.text` or `express.raw`. */
export function earlierBody({ body }: HostRequest): Uint8Array | ParsedBody {
  if (isUint8Array(body)) return body;
  return typeof body === 'object' ? { parsed: body } : Buffer.from(typeof body === 'string' ? body : '');
}
