import type { IncomingMessage, ServerResponse } from 'node:http';

import { RESPOND, type Reply, type Respond } from '../http/exchange.js';
import { invalidOption } from '../limits.js';
import type { ReplyStream } from '../reply-stream.js';
import type { ServerHandler } from '../serve.js';
import { NodeIncoming } from './node-incoming.js';

/** A listener for node:http, and a middleware for Express. It calls `next` for paths that are not its own. */
export type NodeHandler = (request: IncomingMessage, response: ServerResponse, next?: () => void) => void;

interface Internals {
  readonly [RESPOND]?: { readonly respond: Respond; readonly hasRoute: (target: string) => boolean };
}

/**
 * Adapts the result of `serve` to node:http and Express. Streamed responses respect backpressure from the client.
 *
 * @throws `DefinitionInvalid` if `handler` is not a result of `serve`
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import type { ServerHandler } from 'memoir/server';
 * import { nodeHandler } from 'memoir/server/node';
 *
 * export const listen = (handler: ServerHandler) => createServer(nodeHandler(handler)).listen(3000);
 * ```
 */
export function nodeHandler(handler: ServerHandler): NodeHandler {
  const internals = (handler as Internals | undefined)?.[RESPOND];
  if (internals === undefined) throw invalidOption('handler', 'must be the result of serve');
  const { respond, hasRoute } = internals;
  return (request, response, next) => {
    if (next !== undefined && !hasRoute(request.url!)) return next();
    respond(new NodeIncoming(request, response))
      .then((reply) => send(reply, response))
      // Another middleware has answered meanwhile, for example after a time-out.
      .catch(() => response.destroy());
  };
}

function send({ status, headers, body }: Reply, response: ServerResponse): Promise<void> | undefined {
  if (typeof body !== 'string') return sendStream(body as ReplyStream, response.writeHead(status, headers));
  const length = status === 204 ? {} : { 'content-length': Buffer.byteLength(body) };
  response.writeHead(status, Object.assign(length, headers)).end(body);
  return undefined;
}

/** How long a client has to take the rest of a stream that has ended. */
const LINGER_MS = 30_000;

async function sendStream(stream: ReplyStream, response: ServerResponse & { flush?(): void }): Promise<void> {
  let resume: (() => void) | undefined;
  response.on('drain', () => resume?.());
  stream.signal.addEventListener('abort', () => resume?.());
  response.flushHeaders();
  for await (const chunk of stream) {
    const hasRoom = response.write(chunk);
    // The middleware `compression` of Express holds data back until this is called.
    response.flush?.();
    if (!hasRoom && !stream.signal.aborted) await new Promise<void>((resolve) => (resume = resolve));
  }
  if (response.destroyed) return;
  const timer = setTimeout(() => response.destroy(), LINGER_MS).unref();
  response.once('close', () => clearTimeout(timer)).end();
}
