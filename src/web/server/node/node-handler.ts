import type { IncomingMessage, ServerResponse } from 'node:http';

import { RESPOND, type HasRespond, type Outgoing } from '../http/outgoing.js';
import { invalidOption } from '../limits.js';
import { fetchListener, type FetchHandler } from './fetch-listener.js';
import { NodeConnection } from './node-connection.js';
import { NodeIncoming, targetOf } from './node-incoming.js';

/** A listener for node:http, and a middleware for Express. It calls `next` for paths that are not its own. */
export type NodeHandler = (request: IncomingMessage, response: ServerResponse, next?: () => void) => void;

/**
 * Adapts the result of `serve` to node:http, node:http2 and Express. Responses respect backpressure from the client.
 *
 * `nodeHandler` trusts no `X-Forwarded-*` header. So behind a proxy that terminates TLS, `authenticate` sees a URL with
 * `http:`.
 *
 * @param handler the result of `serve`, or a function that wraps it. A wrapper is slower, because it needs a `Request`
 *   and a `Response`. If it answers 404, except for an unknown table or store, the middleware calls `next`.
 * @throws `DefinitionInvalid` if `handler` is not a function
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
export function nodeHandler(
  handler: (request: Request, source: IncomingMessage) => Response | PromiseLike<Response>,
): NodeHandler {
  if (typeof handler !== 'function')
    throw invalidOption('handler', 'must be the result of serve, or a function that wraps it');
  const internals = (handler as FetchHandler & Partial<HasRespond>)[RESPOND];
  // A wrapper may have copied the properties of the handler.
  if (internals?.handler !== handler) return fetchListener(handler);
  const { respond, hasRoute } = internals;
  return (request, response, next) => {
    if (next !== undefined && !hasRoute(targetOf(request))) return next();
    const connection = new NodeConnection(request, response);
    void respond(new NodeIncoming(request, connection)).then((outgoing) => send(outgoing, connection, response));
  };
}

async function send(outgoing: Outgoing, connection: NodeConnection, response: ServerResponse): Promise<void> {
  const { status, headers, body, delivery } = outgoing;
  delivery.cutOff = () => connection.destroy();
  connection.onClose(() => delivery.end());
  if (connection.isClosed) return;
  try {
    if (typeof body === 'object') {
      connection.writeHead(status, headers);
      await connection.writeAll(() => delivery.read(body));
      connection.end();
    } else {
      const hasLength = body !== undefined && status !== 204;
      const length = hasLength ? { 'content-length': String(Buffer.byteLength(body)) } : {};
      connection.writeHead(status, Object.assign(length, headers));
      connection.end(body);
    }
    if (response.writableFinished) delivery.end();
    else delivery.wait(response.writableLength);
  } catch {
    // The body has failed, or another middleware has answered meanwhile, for example after a time-out.
    connection.destroy();
  }
}
