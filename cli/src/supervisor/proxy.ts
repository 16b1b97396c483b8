// The public HTTP server. It owns the clients' connections, so they stay open while the releases change.
// Handing over only the listening socket would not do: the old process would have to close its open connections, which
// can reset a request that is on its way.
//
// A client never delays a deploy: a release gets only complete requests, and can always finish its answers.
//
// During a takeover, plain requests wait for up to a minute. HTTP streams end, and memoir's client resumes them. The
// proxy answers `Expect` itself. The server sees only loopback addresses, so an HTTPS proxy in front must pass the
// client's address in a header.
import { createServer, type ClientRequest, type IncomingMessage, type ServerResponse } from 'node:http';

import { IDLE_MS_MAX, pathOf } from 'memoir/internal';

import { relay, relayInterim, requestHeaders, sendBody } from './forwarding.js';
import type { Supervisor } from './supervisor.js';

/** The default of `limits.bodyBytes` in `serve`. */
const BODY_BYTES_MAX = 2 ** 20;
/** How long a request waits for a release, before it gets 503. */
const WAIT_MS_MAX = 60_000;
/** Node's default of 16 KiB is meant for the heads that strangers send. */
const ANSWER_HEAD_BYTES_MAX = 2 ** 20;

/** Waiting requests continue 16 at a time. All together could exceed `limits.connectionsPerUser`, and get 429. */
const queues = Array.from({ length: 16 }, (): Promise<unknown> => Promise.resolve());

export function createProxy(supervisor: Supervisor) {
  const server = createServer({ keepAliveTimeout: IDLE_MS_MAX }, (request, response) => {
    const cancelled = new AbortController();
    const cancel = () => cancelled.abort();
    response.on('close', () => response.writableFinished || cancel()).on('error', cancel);
    const isHealthCheck = pathOf(request) === '/health';
    if (isHealthCheck && supervisor.isDown) return refuse(response, 503);
    const stopListening = isHealthCheck ? supervisor.onDown(cancel) : undefined;
    forward(supervisor, response, cancelled)
      // After a crash, nobody knows whether the request has run, so the client must decide whether to repeat it.
      .catch(() => refuse(response, 503))
      .finally(stopListening);
  });
  server.maxHeadersCount = 0; // Node would silently drop the headers above its limit
  return server.on('connection', (socket) => socket.setDefaultEncoding('latin1'));
}

async function forward(supervisor: Supervisor, response: ServerResponse, cancelled: AbortController): Promise<void> {
  const body = await readBody(response.req);
  if (body === undefined) return refuse(response, 413);
  let isAnswered = await attempt(supervisor, body, response, cancelled.signal);
  while (!isAnswered) {
    const timer = setTimeout(() => cancelled.abort(), WAIT_MS_MAX);
    await supervisor.waitForRelease(cancelled.signal).finally(() => clearTimeout(timer));
    isAnswered = await throttled(() => attempt(supervisor, body, response, cancelled.signal));
  }
}

/** Sends a request to the release that serves. Returns false if the request must wait for the next release. */
async function attempt(
  { serving: release }: Supervisor,
  body: Buffer,
  response: ServerResponse,
  signal: AbortSignal,
): Promise<boolean> {
  if (release === undefined) return false;
  const { req: request } = response;
  const head = { method: request.method, path: request.url, headers: requestHeaders(request) };
  const write = (outgoing: ClientRequest) => {
    outgoing.maxHeadersCount = 0;
    outgoing.on('information', (interim) => relayInterim(interim, response));
    sendBody(request, body, outgoing);
  };
  const answer = await release.send({ ...head, maxHeaderSize: ANSWER_HEAD_BYTES_MAX, signal }, write);
  const isRefused = release.hasRefused(request.method, answer);
  if (isRefused) answer.resume();
  else relay(answer, response.setTimeout(IDLE_MS_MAX), release.stopping);
  return !isRefused;
}

function throttled<T>(work: () => Promise<T>): Promise<T> {
  const done = queues.shift()!.then(work);
  queues.push(done.catch(() => {}));
  return done;
}

/** Undefined if the body is too large. */
function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return new Promise((resolve, reject) => {
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
      else resolve(undefined);
    });
    request.on('end', () => resolve(Buffer.concat(chunks))).on('error', reject);
  });
}

function refuse(response: ServerResponse, status: 413 | 503): void {
  if (response.headersSent) response.destroy();
  else response.writeHead(status, status === 503 ? { 'retry-after': '1' } : {}).end();
}
