import type { IncomingMessage, ServerResponse } from 'node:http';

import { isFromHandler } from '../forwarding/forwarded-answer.js';
import { host } from '../host.js';
import { badRequest, problemOf, problemReply } from '../http/problems.js';
import { NO_SUCH_PATH } from '../router.js';
import { NodeConnection } from './node-connection.js';
import { earlierBody, headersOf, originOf, targetOf } from './node-incoming.js';

export type FetchHandler = (request: Request, source: IncomingMessage) => Response | PromiseLike<Response>;

/** Serves any function from `Request` to `Response` with node:http. */
export function fetchListener(handler: FetchHandler) {
  async function respond(request: IncomingMessage, response: ServerResponse, next?: () => void): Promise<void> {
    const connection = new NodeConnection(request, response);
    const answer = await answerOf(handler, request, connection);
    if (next === undefined || !(await isUnrouted(answer))) return send(answer, connection);
    answer.body?.cancel().catch(() => undefined);
    next();
  }
  return (request: IncomingMessage, response: ServerResponse, next?: () => void): void =>
    void respond(request, response, next).catch(() => response.destroy(new Error('the answer is incomplete')));
}

/** True for a 404 that the next middleware should handle. That excludes the 404 for an unknown table or store. */
async function isUnrouted(answer: Response): Promise<boolean> {
  if (answer.status !== 404) return false;
  if (answer.headers.get('content-type')?.startsWith('application/problem+json') !== true) return true;
  const body = await answer.clone().text();
  return !isFromHandler(404, {}, body) || body.includes(NO_SUCH_PATH);
}

async function answerOf(handler: FetchHandler, source: IncomingMessage, connection: NodeConnection): Promise<Response> {
  const gone = new AbortController();
  let request: Request;
  try {
    request = requestOf(source, gone.signal);
  } catch {
    return errorResponse(badRequest('the request', 'has an invalid method, host or target'));
  }
  // The listener also keeps `request` alive: once Node garbage-collects a request, its signal stops firing.
  connection.onClose(() => request.signal.aborted || gone.abort());
  try {
    return await handler(request, source);
  } catch (error) {
    if (!connection.isClosed) host.logError(error);
    return errorResponse(error);
  }
}

function errorResponse(error: unknown): Response {
  const { status, headers, body } = problemReply(problemOf(error));
  return new Response(body, { status, headers });
}

function requestOf(source: IncomingMessage, signal: AbortSignal): Request {
  const method = source.method!;
  const body = method === 'GET' || method === 'HEAD' ? null : bodyOf(source, signal);
  // Parse the origin separately, so that the header Host cannot inject a path.
  const url = new URL(originOf(source)).origin + targetOf(source);
  // Use a variable to avoid the excess property check: the DOM types lack `duplex`.
  const init = { method, headers: headersOf(source), body, signal, duplex: 'half' } as const;
  return new Request(url, init);
}

/** Reads nothing until the handler does, so that the next middleware still finds the body. */
function bodyOf(source: IncomingMessage, over: AbortSignal): NonNullable<RequestInit['body']> {
  if (source.readableEnded) {
    const body = earlierBody(source);
    return 'parsed' in body ? JSON.stringify(body.parsed) : new Uint8Array(body);
  }
  let controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  const take = (chunk: Uint8Array): void => {
    source.pause();
    controller!.enqueue(chunk);
  };
  const end = (): void => controller!.close();
  // The rest is read and dropped, so that the connection can take the next request.
  const cancel = (): void => void source.off('data', take).off('end', end).resume();
  function pull(given: ReadableStreamDefaultController<Uint8Array>): void {
    over.throwIfAborted();
    if (controller === undefined) source.on('data', take).on('end', end);
    controller = given;
    source.resume();
  }
  over.addEventListener('abort', () => {
    cancel();
    controller?.error(over.reason);
  });
  return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
}

async function send(answer: Response, connection: NodeConnection): Promise<void> {
  const reader = (answer.body as ReadableStream<Uint8Array> | null)?.getReader();
  connection.onClose(() => void reader?.cancel().catch(() => undefined));
  if (connection.isClosed) return;
  const headers: Record<string, string | string[]> = Object.fromEntries(answer.headers);
  if ('set-cookie' in headers) headers['set-cookie'] = answer.headers.getSetCookie();
  connection.writeHead(answer.status, headers);
  if (reader !== undefined) {
    // The body can also fail while the client does not read.
    reader.closed.catch(() => connection.destroy());
    await connection.writeAll(async () => (await reader.read()).value);
  }
  connection.end();
}
